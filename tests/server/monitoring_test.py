"""The alert rules and the Grafana dashboard of vigil/package/monitoring fit a running group."""

import json
import pathlib
import re
import subprocess
import urllib.parse
import urllib.request

from server_fixture import Test, cli, main, strict, votes
from deployment import until

FOLDER = pathlib.Path(__file__).parents[2] / "vigil/package/monitoring"
RULES = FOLDER / "alerts.yml"
DASHBOARD = FOLDER / "grafana.json"


def get(port, path):
    """The body, or nothing if the port does not serve yet."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=60) as answer:
            return answer.read().decode()
    except OSError as error:
        if getattr(error, "code", 503) != 503:
            raise
        return ""


class Monitored(Test):
    """Three members after a handover and a write, with a job, a lock, a cache and a certificate, which some metrics wait for."""

    def setUp(self):
        super().setUp()
        self.ports = [self.deployment.free_port() for _ in range(3)]
        options = [("--maxmemory", "100mb", "--metrics-port", port) for port in self.ports]
        key, certificate = self.deployment.root / "key", self.deployment.root / "crt"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                        "-nodes", "-subj", "/CN=test", "-days", "30", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        options[0] += ("--tls-port", self.deployment.free_port(), "--tls-cert-file", certificate,
                       "--tls-key-file", key, "--tls-ca-cert-file", certificate, "--appendonly", "yes")
        first = self.server(*options[0])
        self.servers = strict([first, *(self.replica(first, *more) for more in options[1:])])
        for server in self.servers:
            server.start()
        self.sentinel(first, "sentinel down-after-milliseconds m 5000", "sentinel quorum m 1").start().ready()
        until(lambda: first.redis.info().get("witnesses") == 1)
        until(lambda: all(map(votes, self.servers)) and cli(first, "failover").returncode == 0)
        until(lambda: cli(first, "set", "k", "v").returncode == 0)
        master = until(lambda: next((each for each in self.servers if each.redis.role()[0] == "master"), None))
        master.redis.execute_command("QUEUE.PUSH", "mail", "job")
        master.redis.execute_command("LOCK.ACQUIRE", "report", "TTL", 3_600_000)
        master.redis.execute_command("CACHE.GETIFPRESENT", "pages", "home")
        master.redis.execute_command("CACHE.SET", "pages", "home", "page")


class Names(Monitored):
    def test_the_nodes_report_every_metric_that_the_files_name(self):
        pages = "".join(get(port, "/metrics") for port in self.ports)
        reported = set(re.findall(r"^vigil_\w+", pages, re.M))
        for file in RULES, DASHBOARD:
            named = set(re.findall(r"vigil_(?!cache_node_)\w+", file.read_text()))  # fleet_test.py reads the others.
            self.assertTrue(named)
            self.assertEqual(named - reported, set(), file.name)
        self.assertEqual(set(re.findall(r"^vigil_unplanned_failover_epoch\S* (\d+)", pages, re.M)), {"0"})


class InPrometheus(Monitored):
    def query(self, expression):
        page = get(self.port, "/api/v1/query?" + urllib.parse.urlencode({"query": expression}))
        return json.loads(page)["data"]["result"] if page else []

    def alerts(self):
        """Those whose condition holds, even if not yet for long enough."""
        return {series["metric"]["alertname"] for series in self.query("ALERTS")}

    def test_every_panel_has_data_and_dead_nodes_raise_alerts(self):
        subprocess.run(["promtool", "check", "rules", RULES], check=True)
        self.port = self.deployment.free_port()
        (self.deployment.root / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(RULES.resolve())],
            "scrape_configs": [{"job_name": "vigil", "static_configs": [
                {"targets": [f"127.0.0.1:{port}" for port in self.ports]}]}]}))
        prometheus = self.enterContext(subprocess.Popen(
            ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
             "--log.level=warn", f"--web.listen-address=127.0.0.1:{self.port}"],
            cwd=self.deployment.root))
        self.addCleanup(prometheus.kill)

        group = until(lambda: self.query("vigil_master"))[0]["metric"]["group"]
        for panel in json.loads(DASHBOARD.read_text())["panels"]:
            for target in panel["targets"]:
                print(panel["title"])
                expression = target["expr"].replace("$group", group)
                until(lambda: self.query(expression.replace("$__rate_interval", "1m")))
        until(lambda: not self.alerts())

        # The first has handed over, and cannot become the master alone.
        for server in self.servers[1:]:
            server.stop()
        until(lambda: self.alerts() >= {"VigilNoMaster", "VigilNotWritable", "VigilPeerDown",
                                        "VigilReplicaNotLinked"})


if __name__ == "__main__":
    main()
