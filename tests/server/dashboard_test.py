"""What an operator sees: the status page of both programs, `vigil-cli top`, and the log."""

import contextlib
import json
import os
import pathlib
import pty
import re
import shutil
import socket
import subprocess
import termios

from chromium import Tab
from server_fixture import PROGRAM, Test, cli, main, votes
from deployment import until

MARKUP = '</script><img src=x onerror="alert(1)">&\\'


def exchange(port, request):
    """The status and the body of the answer."""
    with socket.create_connection(("127.0.0.1", port), timeout=60) as link:
        link.sendall(request.encode())
        head, body = link.makefile("rb").read().decode().split("\r\n\r\n", 1)
    return int(head.split()[1]), body


def get(port, path, header="Host: localhost:1"):
    return exchange(port, f"GET {path} HTTP/1.1\r\n{header}\r\n\r\n")


def name_of(server):
    return f"{socket.gethostname()}-127.0.0.1-{server.port}"


def command(server, *words):
    return [pathlib.Path(PROGRAM).with_name("vigil-cli"), "--address",
            f"127.0.0.1:{server.port}", "--timeout", "60s", *words]


class Operator(Test):
    def setUp(self):
        super().setUp()
        self.metrics = self.deployment.free_port()

    def web(self, server):
        """Starts `vigil-cli web`, and returns its port."""
        child = self.enterContext(subprocess.Popen(command(server, "web", "--port", "0"),
                                                   stdout=subprocess.PIPE, text=True))
        self.addCleanup(child.kill)
        return int(re.search(r"http://127\.0\.0\.1:(\d+)/", child.stdout.readline())[1])

    def group(self):
        """Three members. The first is the master, and the last has the metrics port."""
        master = self.server().start().ready()
        replicas = [self.replica(master, *more).start().ready()
                    for more in ([], ["--metrics-port", self.metrics])]
        for _ in range(2):  # With fewer sentinels than their quorum, the group needs attention.
            self.sentinel(master, "sentinel down-after-milliseconds m 5000").start().ready()
        until(lambda: all(map(votes, replicas)) and cli(master, "status").stdout.count(" ok ") == 3)
        return master, *replicas

    def label(self, server):
        subprocess.run(command(server, "config", "set", "labels", f"zone={MARKUP}",
                               "--node", name_of(server)), check=True)


class Page(Operator):
    def test_it_is_self_contained_escapes_labels_and_has_no_keys_or_values(self):
        server = self.server("--metrics-port", self.metrics, "--slowlog-log-slower-than", "0")
        server.start().ready().redis.set("secret-key", "secret-value")
        self.label(server)
        for port in self.metrics, self.web(server):
            page = get(port, "/")[1]
            self.assertIn("</html>", page)
            self.assertNotRegex(page, r'\bsrc=|href="(?!data:)|@import|url\(|[a-z]HTML|\.write\(')
            text = until(lambda: "zone=" in (body := get(port, "/status.json")[1]) and body)
            self.assertNotRegex(text, "secret|[<>]")
            self.assertEqual(json.loads(text)["nodes"][0]["labels"], [f"zone={MARKUP}"])

    def test_it_is_read_only_and_outlasts_slow_and_hostile_requests(self):
        server = self.server("--metrics-port", self.metrics).start().ready()
        for port in self.metrics, self.web(server):
            for _ in range(100):
                self.enterContext(socket.create_connection(("127.0.0.1", port))).send(b"GET /")
            for method in "POST", "PUT", "DELETE":
                self.assertEqual(exchange(port, f"{method} / HTTP/1.1\r\n\r\nbody")[0], 405)
            self.assertEqual(exchange(port, "\0\r\n\r\n")[0], 400)
            self.assertEqual(exchange(port, "GET /" + "x" * 1_000_000)[0], 431)
            self.assertEqual(get(port, "/../../etc/passwd")[0], 404)
            self.assertEqual(get(port, "/status.json", "Host: 127.0.0.1.example.com")[0], 403)
            self.assertEqual(get(port, "/status.json?x", "Host: [::1]")[0], 200)
        self.assertEqual(get(self.metrics, "/metrics", "Host: shop-a.internal")[0], 200)

    def test_it_follows_the_servers_password(self):
        server = self.server("--metrics-port", self.metrics).start().ready()
        self.assertEqual(get(self.metrics, "/status.json")[0], 200)
        server.redis.config_set("requirepass", "p")
        self.assertEqual([get(self.metrics, path)[0] for path in ("/", "/status.json")], [401, 401])
        until(lambda: f"127.0.0.1-{server.port}" in get(
            self.metrics, "/status.json", "Authorization: Basic ZGVmYXVsdDpw")[1])


class Terminal(Operator):
    def test_a_handover_is_one_line(self):
        old, new, _ = self.group()
        for view, title in ("queues", "OLDEST"), ("locks", "HOLDER"):
            self.assertIn(title, subprocess.check_output(command(old, view), text=True))
        line = subprocess.check_output(command(old, "failover", name_of(new)), text=True)
        self.assertRegex(line, rf"^\S+{new.port} took over from \S+ in \d+ ms; nothing was lost\n$")
        log = old.folder / f"output-{old.port}.log"
        until(lambda: line in log.read_text())
        for text in log.read_text(), subprocess.check_output(command(old, "events"), text=True):
            self.assertIn(line, text)
            self.assertNotRegex(text, r"\+handover|\+failover-state|hands over|paused|no longer master of")
        until(lambda: "hands over" in get(self.metrics, "/status.json")[1])

    def test_top_fits_the_terminal_and_q_quits(self):
        server = self.server().start().ready()
        ours, theirs = pty.openpty()
        termios.tcsetwinsize(theirs, (6, 80))
        top = subprocess.Popen(command(server, "top"), preexec_fn=lambda: os.login_tty(theirs))
        self.addCleanup(top.kill)
        os.close(theirs)
        shown = os.read(ours, 1)
        os.write(ours, b"q")
        self.assertEqual(top.wait(60), 0)
        with contextlib.suppress(OSError):  # which is how a terminal ends
            while block := os.read(ours, 4096):
                shown += block
        lines = shown.decode().split("\033[H\033[J")[-1].splitlines()
        self.assertLessEqual(len(lines), 6)
        self.assertLessEqual(max(map(len, lines)), 80)
        self.assertRegex("\n".join(lines), r"\nNAME .* WRITES/S  READS/S\n")
        self.assertTrue(termios.tcgetattr(ours)[3] & termios.ECHO)


class InChromium(Operator):
    def test_the_page_follows_a_failover(self):
        if not shutil.which("chromium"):
            self.skipTest("chromium is not installed")
        master, other, host = self.group()
        tab = self.enterContext(Tab(self.deployment.root / "chromium"))
        tab.call("Page.navigate", url=f"http://127.0.0.1:{self.metrics}/")
        until(lambda: tab.text("#verdict") == "Healthy")
        until(lambda: master.redis.incr("n") and re.match("[1-9]", tab.text(".figure")))
        self.label(master)
        until(lambda: MARKUP in tab.text("#nodes"))

        master.stop()
        until(lambda: f"took over from {name_of(master)}" in tab.text("#failovers"))
        until(lambda: tab.text("#nodes .bad") == "down" and tab.text("#nodes .master"))
        other.stop()
        until(lambda: "are down. Start them" in tab.text("#headline"))
        host.stop()
        until(lambda: tab.text("#verdict") == "Out of date")


if __name__ == "__main__":
    main()
