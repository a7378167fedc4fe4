"""No port of vigil-server is open to somebody whom its Redis port refuses.

    server_ports_test.py VIGIL-SERVER [Class[.test] ...]

Each test of Ports has a network namespace, in which STRANGER is an address that is not loopback.
"""

import base64
import contextlib
import http.client
import resource
import socket
import subprocess

import redis

from server_fixture import Test, cli, enter_sandbox, main, strict, votes
from deployment import until

STRANGER = "192.0.2.7"
SETTINGS = 4  # the type of the first frame of HTTP/2
GREETING = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, SETTINGS]) + bytes(5)


def greet(server, host="127.0.0.1"):
    """Begins as gRPC does. Returns the type of the frame that answers, or Redis' error."""
    with socket.create_connection((host, server.port), timeout=60) as link:
        link.sendall(GREETING)
        answer = link.recv(7)
    return answer.decode() if answer.startswith(b"-") else answer[3]


class Ports(Test):
    def setUp(self):
        if not enter_sandbox():
            self.skipTest("this machine allows no network namespace")
        subprocess.run(["ip", "-batch", "-"], text=True, check=True,
                       input=f"link set lo up\naddress add {STRANGER}/32 dev lo\n")
        super().setUp()
        self.metrics = self.deployment.free_port()

    def exposed(self, *arguments, **options):
        server = self.server("--replica-announce-ip", STRANGER, *arguments, **options)
        server.command += ["--bind", "*"]
        return server.start().ready()

    def scrape(self, host=STRANGER, password=None):
        """The status of the answer."""
        proof = base64.b64encode(f"default:{password}".encode()).decode()
        link = http.client.HTTPConnection(host, self.metrics, timeout=60)
        self.addCleanup(link.close)
        link.request("GET", "/metrics", headers={"Authorization": f"Basic {proof}"} if password else {})
        return link.getresponse().status

    def test_there_is_one_port_and_protected_mode_guards_the_node_too(self):
        server = self.exposed("--protected-mode", "no")
        self.assertEqual(subprocess.check_output(["ss", "-Hltn"]).count(b"\n"), 1)
        self.assertEqual(greet(server, STRANGER), SETTINGS)
        server.redis.config_set("protected-mode", "yes")
        self.assertEqual((greet(server, STRANGER), greet(server)), ("-DENIED", SETTINGS))

    def test_protected_mode_applies_after_the_password_is_removed(self):
        server = self.exposed(password="p")
        server.redis.config_set("masterauth", "", "requirepass", "")
        self.assertEqual(greet(server, STRANGER), "-DENIED")

    def test_protected_mode_applies_until_every_voter_has_the_first_password(self):
        master = self.server()
        master.command += ["--bind", "*"]
        replica = self.replica(master)
        for server in strict([master, replica]):
            server.start()
        until(lambda: votes(replica))
        master.redis.config_set("masterauth", "p", "requirepass", "p")
        self.assertNotEqual(greet(master, STRANGER), SETTINGS)
        replica.redis.config_set("masterauth", "p")
        until(lambda: greet(master, STRANGER) == SETTINGS)

    def test_undecided_peers_become_clients_and_keep_no_server_out(self):
        server = self.exposed("--maxclients", 3)
        for first_bytes in (b"", b"P"):
            link = self.enterContext(socket.create_connection(("127.0.0.1", server.port), 60))
            link.sendall(first_bytes)
        until(lambda: len(server.redis.client_list()) == 3)
        link.sendall(b"ING\r\n")
        self.assertEqual(link.recv(7), b"+PONG\r\n")
        self.assertEqual(greet(server), SETTINGS)

    def test_a_reopened_node_keeps_the_settings_changed_at_run_time(self):
        master = self.exposed("--protected-mode", "no")
        master.redis.set("key", "value")
        server = self.server("--protected-mode", "no")
        server.command += ["--bind", "*"]  # it finds only loopback, until it calls the master
        server.start().ready().redis.config_set("protected-mode", "yes")
        server.redis.execute_command("REPLICAOF", STRANGER, master.port)
        until(lambda: server.redis.get("key"))
        self.assertEqual(greet(server, STRANGER), "-DENIED")

    def test_a_replica_says_why_a_master_that_knows_only_loopback_is_of_no_use(self):
        master = self.server("--protected-mode", "no", "--replica-announce-ip", "127.0.0.1")
        master.command += ["--bind", "*"]
        master.start().ready()
        elsewhere = "198.51.100.1"  # leads to the master, but is no address of this machine
        subprocess.run(["ip", "route", "add", elsewhere, "dev", "lo"], check=True)
        if subprocess.run(["nft", "table ip t { chain c { type nat hook output priority 0; "
                           f"ip daddr {elsewhere} dnat to {STRANGER}; }}; }}"]).returncode != 0:
            self.skipTest("this kernel translates no addresses")
        self.server().start().ready().redis.execute_command("REPLICAOF", elsewhere, master.port)
        until(lambda: "only on its own machine" in self.deployment.logs())

    def test_metrics_follow_protected_mode_and_the_password(self):
        server = self.exposed("--protected-mode", "no", "--metrics-port", self.metrics,
                              "--group-secret", "sixteen bytes or more")
        self.assertEqual(self.scrape(), 200)
        server.redis.config_set("protected-mode", "yes")
        self.assertEqual((self.scrape(), self.scrape("127.0.0.1")), (403, 200))
        server.redis.config_set("requirepass", "p")
        self.assertEqual([self.scrape(password=each) for each in (None, "q", "p")], [401, 401, 200])
        self.assertEqual(server.redis.info()["acl_access_denied_auth"], 1)


class BeforeLogin(Test):
    def connect(self, server, data):
        link = socket.create_connection(("127.0.0.1", server.port), timeout=60)
        self.addCleanup(link.close)
        with contextlib.suppress(ConnectionError):
            link.sendall(data)
        return link

    def test_connections_with_large_buffers_share_a_budget(self):
        server = self.server(password="p").start().ready()
        small = self.connect(server, b"AUTH")
        for _ in range(100):
            self.connect(server, b"*10\r\n" + b"$16000\r\n%s\r\n" % bytes(16000) * 9)
        until(lambda: server.redis.info()["total_connections_received"] > 100)
        until(lambda: server.redis.info()["connected_clients"] < 30)
        small.sendall(b" p\r\n")
        self.assertEqual(small.recv(9), b"+OK\r\n", "the others were closed only by the timeout")

    def test_only_maxclients_limits_the_clients_with_a_wrong_password(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
        server = self.server("--maxclients", 1650, password="p").start().ready()
        for _ in range(1700):  # An embedded port has room for 1,536.
            self.assertEqual(self.connect(server, b"AUTH old\r\n").recv(10), b"-WRONGPASS")
        self.assertEqual(redis.Redis(port=server.port, password="p").info()["connected_clients"], 1650)

    def test_headers_neither_fill_the_log_nor_forge_a_line(self):
        server = self.server(password="p").start().ready()
        headers = b"\0\2te\x08x\nFORGED" * 200
        self.connect(server, GREETING + len(headers).to_bytes(3, "big") + b"\1\4\0\0\0\1" + headers)
        self.assertEqual(cli(server, "status", password="p").stderr, "")
        self.assertNotIn("\nFORGED", self.deployment.logs())
        self.assertLess(self.deployment.logs().count("FORGED"), 10)


if __name__ == "__main__":
    main()
