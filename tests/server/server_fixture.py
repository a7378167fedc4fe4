"""What the tests of vigil-server share. Their command line is

    SCRIPT VIGIL-SERVER [Class[.test] ...]

They mostly wait, so several run at a time, each in a process and on ports of its own.
"""

import concurrent.futures
import ctypes
import os
import pathlib
import socket
import subprocess
import sys
import threading
import time
import unittest

import redis

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "examples/redis_deployment"))
from deployment import ALL_PORTS, PASSWORD, Deployment

PROGRAM = sys.argv.pop(1)
SHARE = os.environ.get("VIGIL_TEST_SHARE")  # "i/n" in the process of test i of n
NUMBER, COUNT = map(int, (SHARE or "0/1").split("/"))
PORTS = ALL_PORTS[NUMBER::COUNT]
AT_A_TIME = 4
MAY_FORK = not os.environ.get("VIGIL_SANITIZE")  # the sanitizers' allocators may hang in a child
SKIPPED = 77  # an exit status, which ctest knows as SKIP_RETURN_CODE
CLONE_NEWNS, CLONE_NEWUSER, CLONE_NEWNET = 0x20000, 0x10000000, 0x40000000


class TestDeployment(Deployment):
    def add(self, *arguments, **options):
        process = super().add(*arguments, **options)
        if not MAY_FORK and "--sentinel" not in process.command:
            process.command += ["--shutdown-on-sigterm", "nosave"]
        return process


class Test(unittest.TestCase):
    def setUp(self):
        self.deployment = self.enterContext(TestDeployment(PROGRAM, PORTS))

    def tearDown(self):
        """A server must have run until now and end well, also in a sanitizer's eyes."""
        try:
            self.deployment.terminate()
            self.assertNotRegex(self.deployment.logs(), "Sanitizer|runtime error:")
        finally:
            print(self.deployment.logs())  # shown only if the test fails

    def server(self, *arguments, password=None):
        port = self.deployment.free_port()
        if password:
            arguments += ("--requirepass", password, "--masterauth", password)
        return self.deployment.add(["--port", port, *arguments], port, password=password)

    def replica(self, master, *arguments, **options):
        return self.server("--replicaof", "127.0.0.1", master.port, *arguments, **options)

    def sentinel(self, master, *lines):
        port = self.deployment.free_port()
        sentinel = self.deployment.add(["sentinel.conf", "--sentinel"], port)
        (sentinel.folder / "sentinel.conf").write_text("\n".join(
            [f"port {port}", f"sentinel monitor m 127.0.0.1 {master.port} 2", *lines]))
        return sentinel

    def announcements(self, sentinels, name):
        """The ports that the sentinels give for a master that is up, from now until the end."""
        ports, ended = set(), threading.Event()

        def ask():
            while not ended.wait(0.005):
                for sentinel in sentinels:
                    try:
                        if not (state := sentinel.redis.sentinel_master(name))["is_sdown"]:
                            ports.add(state["port"])
                    except (redis.ConnectionError, redis.TimeoutError):
                        pass  # it is starting

        thread = threading.Thread(target=ask)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(ended.set)
        return ports


def enter_sandbox(more_namespaces=0):
    """Gives this process a network of its own, in which it is root. False: that is not allowed."""
    user, group = os.getuid(), os.getgid()
    if ctypes.CDLL(None).unshare(CLONE_NEWNET | more_namespaces | (CLONE_NEWUSER if user else 0)) != 0:
        return False
    if user:
        pathlib.Path("/proc/self/uid_map").write_text(f"0 {user} 1")
        pathlib.Path("/proc/self/setgroups").write_text("deny")
        pathlib.Path("/proc/self/gid_map").write_text(f"0 {group} 1")
    return True


def strict(servers):
    """Makes these the first servers of a group with write-ack quorum, and returns them."""
    for server in servers:
        server.command += ["--write-ack", "quorum", "--initial-members",
                           *(f"127.0.0.1:{each.port}" for each in servers)]
    return servers


def votes(server):
    return server.redis.info("replication")["member_kind"] == "member"


def cli(server, *words, password=None, secret=None):
    """Runs vigil-cli on the server's group."""
    secret = f"redis-password={password}" if password else secret
    secret = {"VIGIL_SECRET": secret} if secret else {}
    return subprocess.run([pathlib.Path(PROGRAM).with_name("vigil-cli"), "--address",
                           f"127.0.0.1:{server.port}", *words], env=os.environ | secret,
                          capture_output=True, text=True, check=False)


def connection(server):
    """A socket, which unlike a client does not connect again."""
    opened = socket.create_connection(("127.0.0.1", server.port), timeout=60)
    opened.sendall(f"AUTH {PASSWORD}\r\n".encode())
    assert opened.recv(100) == b"+OK\r\n"
    return opened


def report(figure):
    """Shows a measurement also if the test passes."""
    print(f"\nmeasured: {figure}", file=sys.__stdout__, flush=True)


def main():
    if SHARE:
        result = unittest.main(exit=False, buffer=True, verbosity=2).result
        sys.exit(1 if not result.wasSuccessful() else SKIPPED if result.skipped else 0)

    def cases(suite):
        for each in suite:
            yield from cases(each) if isinstance(each, unittest.TestSuite) else [each]

    module, load = sys.modules["__main__"], unittest.defaultTestLoader
    chosen = (load.loadTestsFromNames(sys.argv[1:], module) if sys.argv[1:]
              else load.loadTestsFromModule(module))
    names = [case.id().removeprefix("__main__.") for case in cases(chosen)]

    def run(number, name):
        began = time.monotonic()
        ran = subprocess.run([sys.executable, "-B", sys.argv[0], PROGRAM, name], text=True,
                             env={**os.environ, "VIGIL_TEST_SHARE": f"{number}/{len(names)}"},
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        verdict = {0: "ok", SKIPPED: "skipped"}.get(ran.returncode, "FAILED")
        figures = [line for line in ran.stdout.splitlines(True) if line.startswith("measured: ")]
        print(f"{verdict} {name} ({time.monotonic() - began:.1f} s)\n"
              + (ran.stdout if ran.returncode else "".join(figures)), end="", flush=True)
        return verdict

    with concurrent.futures.ThreadPoolExecutor(AT_A_TIME) as pool:
        verdicts = set(pool.map(run, range(len(names)), names))
    sys.exit(1 if "FAILED" in verdicts or not names else SKIPPED if "skipped" in verdicts else 0)
