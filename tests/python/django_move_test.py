"""The steps of "Moving from Redis" in docs/django.md, with gunicorn, PostgreSQL and Redis, on moving_shop.py.

    django_move_test.py LIBRARY

The registry's lease is five seconds, unless the variable REGISTRY_LEASE names another.
"""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS / "install"), str(TESTS / "cluster/postgres")]
import postgres_server
import programs
from programs import until

programs.import_vigil()
PASSWORD = "it's a \\ password"


class Machine:
    """A gunicorn with two workers, and a user who browses it from its first answer on."""

    def __init__(self, test, **environment):
        self.environment = os.environ | environment | {"DATABASE": json.dumps(test.database), "SHOP_SECRET": "s" * 32}
        self.failures, self.rounds, self.ending = [], 0, threading.Event()
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.address = listener.getsockname()
            self.gunicorn = subprocess.Popen(
                [sys.executable, "-m", "gunicorn", "--workers=2", "--timeout=200", "--log-level=warning",
                 f"--bind=fd://{listener.fileno()}", "moving_shop:site"],
                env=self.environment, pass_fds=[listener.fileno()], start_new_session=True)
        self.user = threading.Thread(target=self.browse, daemon=True)
        self.user.start()
        test.addCleanup(self.kill)
        test.assertEqual(self.ask("/health"), "up")

    def ask(self, path, cookies=None):
        """Returns the body, or None after an error. `cookies` is the dictionary of a user."""
        with contextlib.closing(http.client.HTTPConnection(*self.address)) as connection:
            connection.request("GET", path, headers={"Host": "shop", **(cookies or {})})
            response = connection.getresponse()
            if cookies is not None and (cookie := response.getheader("Set-Cookie")):
                cookies["Cookie"] = cookie.partition(";")[0]
            return response.read().decode() if response.status == 200 else None

    def browse(self):
        cookies = {}
        while not self.ending.wait(0.05):
            for path in "/visit", "/report", "/price", "/page":
                if self.ask(path, cookies) is None:
                    self.failures.append((path, time.monotonic()))
            self.rounds += 1

    def await_rounds(self):
        goal = self.rounds + 3
        until(lambda: self.rounds >= goal)

    def kill(self):
        self.ending.set()
        self.user.join()
        if self.gunicorn.poll() is None:
            os.killpg(self.gunicorn.pid, signal.SIGKILL)
            self.gunicorn.wait()


@unittest.skipUnless(postgres_server.can_run() and shutil.which("redis-server"), postgres_server.NEEDS + ", and redis-server")
class Move(programs.ProgramTest):
    def setUp(self):
        super().setUp()
        database, redis, *self.addresses = programs.free_addresses(4)
        postgres = postgres_server.Postgres(self.directory, "127.0.0.1", int(database.split(":")[1]))
        self.addCleanup(postgres.stop)
        postgres.sql(f"ALTER ROLE shop PASSWORD $${PASSWORD}$$", "SET ROLE shop", "CREATE TABLE tea AS SELECT 1 AS price")
        self.database = {"ENGINE": "django.db.backends.postgresql", "NAME": "shop", "USER": "shop", "PASSWORD": PASSWORD,
                         "HOST": postgres.host, "PORT": postgres.port, "CONN_MAX_AGE": None,
                         "OPTIONS": {"sslmode": "disable", "isolation_level": 1}}
        self.redis, self.redis_url = self.start("redis-server", "--bind", "127.0.0.1", "--port", redis.split(":")[1]), "redis://" + redis
        until(lambda: "Ready to accept" in self.redis.stdout.readline())

    def new_machine(self, name):
        return Machine(self, NODE_OPTIONS=json.dumps({"socket_dir": str(self.directory / name), "listen": self.addresses.pop(),
                                                      "registry_lease": os.environ.get("REGISTRY_LEASE", "5s")}))

    def test_no_request_fails_in_the_roll_out_or_for_long_after_the_death_of_a_machine(self):
        old_a, old_b = Machine(self, REDIS_URL=self.redis_url), Machine(self, REDIS_URL=self.redis_url)
        canary = self.new_machine("a")
        canary.await_rounds()
        old_a.kill()
        self.assertEqual((old_b.ask("/change"), canary.ask("/price")), ("2", "1"))  # the window that the manual states

        b = self.new_machine("b")
        b.await_rounds()
        old_b.kill()
        subprocess.run([sys.executable, "-c", "import moving_shop; moving_shop.cache.clear()"], env=b.environment, check=True)
        self.redis.kill()
        until(lambda: [each.ask(path) for each in (canary, b) for path in ("/price", "/page")] == ["2"] * 4)
        self.assertEqual(b.ask("/change"), "3")
        until(lambda: canary.ask("/price") == "3")
        cookies = {}
        self.assertEqual(b.ask("/visit", cookies), "1")
        self.assertEqual(canary.ask("/visit", cookies), "2")
        canary.await_rounds(), b.await_rounds()
        self.assertEqual([each.failures for each in (old_a, old_b, canary, b)], [[]] * 4)

        canary.kill()  # The founder is the only voter, so this is the worse of the two losses.
        programs.kill_hosts_in(self.directory / "a")
        death = time.monotonic()
        until(lambda: b.ask("/report") == "True")
        b.await_rounds()
        self.assertEqual({path for path, _ in b.failures} - {"/report"}, {"/visit"})
        print(f"requests failed for {b.failures[-1][1] - death:.1f} s after the death")
        self.assertLess(b.failures[-1][1] - death, 30)
        self.assertEqual((b.ask("/visit", cookies), b.ask("/change")), ("1", "4"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
