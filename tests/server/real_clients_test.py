"""Redis' clients and tools, unchanged, with passwords and over a failover.

    real_clients_test.py VIGIL-SERVER [Class[.test] ...]

DebianClients needs `.ci/setup integration`, Exporter and Twemproxy also `.ci/setup tools`, and
NpmClients `.ci/setup slow` and `.ci/setup slow_tools`.
"""

import os
import pathlib
import re
import signal
import subprocess
import urllib.request

import redis.sentinel

from server_fixture import Test, connection, main, strict, votes
from deployment import PASSWORD, all_found, all_vote, until

CLIENTS = pathlib.Path(__file__).resolve().parent / "clients"
TOOLS = CLIENTS.parents[2] / "build/tools"
os.environ["PATH"] = f"{TOOLS}:{os.environ['PATH']}"


def takes_writes(server):
    return not server.redis.info().get("unavailable_reason")


class ToolTest(Test):
    def tool(self, port, *command, password=None):
        """Another program, which ends with the deployment. It is not started yet."""
        process = self.deployment.add([], port, password=password)
        process.command = list(map(str, command))
        return process


class Clients(ToolTest):
    """Each works with the example's deployment, and goes on when the master's host is gone."""

    is_strict = False

    def setUp(self):
        super().setUp()
        self.servers, self.sentinels = self.deployment.add_hosts()
        if self.is_strict:
            strict(self.servers)
        for process in self.servers + self.sentinels:
            process.start()
        until(lambda: all_vote(self.servers) and takes_writes(self.servers[0]))
        for sentinel in self.sentinels:
            until(lambda: all_found(sentinel.ready(), "s6l", replicas=2, sentinels=3))
            # Until then, a client that asks for a replica may be given the master.
            until(lambda: not any(each["is_sdown"] for each in sentinel.redis.sentinel_slaves("s6l")))
        self.addresses = [("127.0.0.1", sentinel.port) for sentinel in self.sentinels]

    def await_replicas(self):
        # WAIT is for the writes of its own connection. This one follows those of the client.
        replies = self.servers[0].redis.pipeline(False).publish("last", "").wait(2, 0).execute()
        self.assertEqual(replies[-1], 2)

    def kill_masters_host(self):
        self.await_replicas()
        self.servers[0].stop()
        self.sentinels[0].stop()

    def hang_master(self):
        self.await_replicas()
        self.servers[0].child.send_signal(signal.SIGSTOP)
        # Until all its threads have stopped, it can answer a write that no replica gets.
        os.waitid(os.P_PID, self.servers[0].child.pid, os.WSTOPPED)

    def hand_over(self):
        with connection(self.servers[0]) as latest:
            self.sentinels[1].redis.sentinel_failover("s6l")
            self.assertEqual(latest.recv(1), b"")

    def run_over_failover(self, *command, by=kill_masters_host, **environment):
        """The program increments `rounds` and says "ready"; at the end of its input, it
        increments it again. It checks its replies itself."""
        ports = [str(port) for _, port in self.addresses]
        with subprocess.Popen(["timeout", "60", *command, PASSWORD, *ports], text=True,
                              env={**os.environ, **environment},
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
            self.assertEqual(program.stdout.readline(), "ready\n")
            by(self)
            program.communicate()
        self.assertEqual(program.returncode, 0)
        until(lambda: all(server.redis.get("rounds") == "2" for server in self.servers[1:]))


class DebianClients(Clients):
    def test_hiredis(self):
        program = self.deployment.root / "with_hiredis"
        subprocess.run(["cc", CLIENTS / "with_hiredis.c", "-lhiredis", "-o", program], check=True)
        self.run_over_failover(program)

    def test_node_redis_4(self):
        self.run_over_failover("node", CLIENTS / "with_node_redis_4.js",
                               NODE_PATH="/usr/share/nodejs")

    def test_redis_rb(self):
        self.run_over_failover("ruby", CLIENTS / "with_redis_rb.rb")

    def test_redis_py_keeps_its_lock(self):
        sentinel = redis.sentinel.Sentinel(self.addresses, min_other_sentinels=1,
                                           sentinel_kwargs={"password": PASSWORD})
        master = sentinel.master_for("s6l", password=PASSWORD)
        replica = sentinel.slave_for("s6l", password=PASSWORD)
        mine, theirs = (master.lock("lock", timeout=500) for _ in range(2))
        self.assertTrue(mine.acquire(blocking=False))
        self.assertTrue(mine.reacquire())
        until(lambda: replica.exists("lock"))
        self.assertEqual(replica.role()[0], b"slave")

        self.kill_masters_host()
        until(lambda: master.set("key", "after"))
        self.assertFalse(theirs.acquire(blocking=False))
        self.assertTrue(mine.extend(500))  # the new master does not know this script
        self.assertGreater(master.ttl("lock"), 500)
        mine.release()
        self.assertTrue(theirs.acquire(blocking=False))
        self.assertFalse(mine.owned())
        until(lambda: replica.get("key") == b"after")

    def test_django_redis(self):
        import django.conf  # here, because it takes long
        import django.core.cache
        django.conf.settings.configure(
            DJANGO_REDIS_CONNECTION_FACTORY="django_redis.pool.SentinelConnectionFactory",
            CACHES={"default": {
                "BACKEND": "django_redis.cache.RedisCache",
                "LOCATION": "redis://s6l/1",
                "OPTIONS": {"CLIENT_CLASS": "django_redis.client.DefaultClient",
                            "CONNECTION_POOL_CLASS": "redis.sentinel.SentinelConnectionPool",
                            "SENTINELS": self.addresses, "PASSWORD": PASSWORD,
                            "SENTINEL_KWARGS": {"password": PASSWORD}}}})
        cache = django.core.cache.cache
        pages = {f"page:{i}": {"title": i} for i in range(100)}
        cache.set_many(pages, timeout=500)
        self.assertTrue(cache.add("visits", 1, timeout=None))
        self.assertEqual(cache.incr("visits"), 2)

        self.kill_masters_host()
        until(lambda: cache.set("key", "after"))
        self.assertEqual(cache.get_many(pages), pages)
        self.assertFalse(cache.add("visits", 1))
        self.assertEqual(cache.incr("visits"), 3)
        self.assertIn(cache.ttl("page:1"), range(1, 501))
        with cache.lock("lock"):
            self.assertEqual(cache.delete_pattern("page:*"), len(pages))
        self.assertCountEqual(cache.keys("*"), ["key", "visits"])
        cache.clear()
        self.assertIsNone(cache.get("key"))


class NpmClients(Clients):
    def run_node(self, script, *arguments, **options):
        self.run_over_failover("node", CLIENTS / script, *arguments, **options,
                               NODE_PATH=TOOLS / "node_modules")

    def test_ioredis(self):
        self.run_node("with_ioredis.js", "plain")

    def test_ioredis_with_its_failover_detector(self):
        """Only +switch-master can tell it, since its connections to the master stay open."""
        try:
            self.run_node("with_ioredis.js", "detector", by=Clients.hang_master)
        finally:
            self.servers[0].stop()

    def test_ioredis_follows_a_handover(self):
        """It asks the sentinels again only if the old master closes its connections."""
        self.run_node("with_ioredis.js", "plain", by=Clients.hand_over)

    def test_node_redis_in_resp2(self):
        self.run_node("with_node_redis.js", "2")

    def test_node_redis_in_resp3(self):
        self.run_node("with_node_redis.js", "3")


class Exporter(Clients):
    def exporter(self, process):
        """Returns a function that scrapes `process`, and gives {sample: value}."""
        port = self.deployment.free_port()
        self.tool(port, "prometheus-redis-exporter", "-web.listen-address", f"127.0.0.1:{port}",
                  "-redis.addr", f"127.0.0.1:{process.port}", "-redis.password", PASSWORD,
                  "-redis-only-metrics").start()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def scrape():
            try:
                with direct.open(f"http://127.0.0.1:{port}/metrics") as page:
                    samples = re.findall(r"(?m)^redis_(.*) (\S+)$", page.read().decode())
            except urllib.error.URLError:
                return {}  # it is starting
            return {name: float(value) for name, value in samples}

        return scrape

    def test_prometheus_redis_exporter(self):
        servers = [self.exporter(server) for server in self.servers]
        sentinel = self.exporter(self.sentinels[1])

        def shows(scrape, samples):
            until(lambda: samples.items() <= scrape().items())

        def sentinel_shows(master, healthy):
            labels = f'master_address="127.0.0.1:{master.port}",master_name="s6l"'
            shows(sentinel, {
                "up": 1, 'exporter_last_scrape_error{err=""}': 0, "sentinel_masters": 1,
                f'sentinel_master_status{{{labels},master_status="ok"}}': 1,
                f"sentinel_master_ok_slaves{{{labels}}}": healthy - 1,
                f"sentinel_master_ok_sentinels{{{labels}}}": healthy})

        self.servers[0].redis.set("key", "value", ex=500)
        always = {"up": 1, 'exporter_last_scrape_error{err=""}': 0, 'db_keys{db="db0"}': 1,
                  'db_keys_expiring{db="db0"}': 1, "config_maxmemory": 870 << 20}
        shows(servers[0], {**always, "connected_slaves": 2, 'commands_total{cmd="set"}': 1})
        link = f'master_link_up{{master_host="127.0.0.1",master_port="{self.servers[0].port}"}}'
        shows(servers[1], {**always, link: 1})
        self.assertGreater(servers[0]()["memory_used_bytes"], 0)
        sentinel_shows(self.servers[0], healthy=3)

        self.kill_masters_host()
        new = until(lambda: [i for i in (1, 2) if self.servers[i].redis.role()[0] == "master"])[0]
        shows(servers[0], {"up": 0})
        shows(servers[new], {**always, "connected_slaves": 1})
        sentinel_shows(self.servers[new], healthy=2)


class Twemproxy(ToolTest):
    """The set-up of "More data than one machine holds" in docs/server/operations.md."""

    def proxy(self, servers):
        port, stats = self.deployment.free_port(), self.deployment.free_port()
        proxy = self.tool(port, "nutcracker", "-c", "nutcracker.yml", "-o", "/dev/stderr",
                          "-p", "pid", "-a", "127.0.0.1", "-s", stats, password=PASSWORD)
        guide = (CLIENTS.parents[2] / "docs/server/operations.md").read_text()
        text = re.search(r"```yaml\n(shop:\n  listen.*?)```", guide, re.S)[1]
        text = re.sub(r"10\.0\.(\d)\.1:6379",
                      lambda m: f"127.0.0.1:{servers[int(m[1]) - 1].port}", text)
        (proxy.folder / "nutcracker.yml").write_text(
            text.replace("0.0.0.0:6379", f"127.0.0.1:{port}").replace("PASSWORD", PASSWORD))
        return proxy

    def test_three_groups_and_the_loss_of_the_masters_host(self):
        options = ["--replica-forward-writes", "yes"]
        masters = [self.server(*options, password=PASSWORD) for _ in range(3)]
        hosts = [masters] + [[self.replica(master, *options, password=PASSWORD)
                              for master in masters] for _ in range(2)]
        for group in zip(*hosts):
            strict(group)
        lines = [f"sentinel auth-pass m {PASSWORD}"]
        for name, master in zip("no", masters[1:]):
            lines += [f"sentinel monitor {name} 127.0.0.1 {master.port} 2",
                      f"sentinel auth-pass {name} {PASSWORD}"]
        sentinels = [self.sentinel(masters[0], *lines) for _ in hosts]
        proxies = [self.proxy(host) for host in hosts]
        servers = sum(hosts, [])
        for process in servers + sentinels:
            process.start()
        until(lambda: all(votes(server) and server.redis.info().get("members_change") is None
                          for server in servers))
        until(lambda: all(map(takes_writes, masters)))
        first, second, third = (proxy.start().ready().redis for proxy in proxies)

        data = {f"key:{i}": str(i) for i in range(3000)}
        first.mset(data)
        sizes = [master.redis.dbsize() for master in masters]
        self.assertEqual(sum(sizes), len(data))
        self.assertGreater(min(sizes), len(data) / 6)

        for process in masters + [sentinels[0], proxies[0]]:
            process.stop()
        # The client sees a pause, and no error.
        counters = list(data)[:30]
        for proxy in second, third:
            for key in counters:
                data[key] = str(int(data[key]) + 1)
                self.assertEqual(str(proxy.incr(key)), data[key])
                self.assertEqual(proxy.get(key), data[key])
        until(lambda: second.mget(data) == third.mget(data) == list(data.values()))


if __name__ == "__main__":
    main()
