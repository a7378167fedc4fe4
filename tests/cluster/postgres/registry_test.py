"""PostgresRegistry against a real PostgreSQL on loopback.

    registry_test.py POSTGRES_DRIVER [TEST...]
"""

import concurrent.futures
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable

import postgres_server
from postgres_server import PASSWORD, PgBouncer, Postgres

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "install"))
import programs

DRIVER = sys.argv[1]
DEPLOYING = pathlib.Path(__file__).resolve().parents[3] / "docs/deploying.md"
LONG_MS = 30_000
SHORT_MS = 500


def free_port() -> int:
    return int(programs.free_addresses(1)[0].split(":")[1])


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + postgres_server.PATIENCE_SECONDS
    while not condition():
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.05)


class Registry:
    """A registry in a process of its own: driver_main.cc."""

    def __init__(self, connection_string: str) -> None:
        self.process = subprocess.Popen([DRIVER, connection_string], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, text=True)

    def call(self, *words: object) -> str:
        assert self.process.stdin and self.process.stdout
        print(*words, sep="\t", file=self.process.stdin, flush=True)
        return self.process.stdout.readline().removesuffix("\n")

    def read(self, group: str = "g", ms: int = LONG_MS) -> str:
        return self.call("read", ms, group)

    def swap(self, expected: str, desired: str, group: str = "g", ms: int = LONG_MS) -> str:
        return self.call("swap", ms, group, expected, desired)


class RegistryTest(unittest.TestCase):
    def open(self, connection_string: str) -> Registry:
        """The registry must print nothing, and each of its errors must be one line."""
        registry = Registry(connection_string)
        self.addCleanup(lambda: self.assertEqual((*registry.process.communicate(), registry.process.returncode), ("", "", 0)))
        return registry


class ConnectionStrings(RegistryTest):
    def test_the_forms_of_libpq_are_valid(self) -> None:
        for text in ["postgresql://", "postgres://shop:a%40b%2Fc@db:5432/shop?sslmode=require",
                     "postgresql://shop:a=b:c#d@a:1,[::1]:2/shop", "postgresql:///shop?host=/run/postgresql",
                     "host=db password='a@b/c =d://' options='-c search_path=cache'"]:
            self.assertEqual(self.open(text).call("validate"), "OK", text)

    def test_a_malformed_string_is_refused_without_a_part_of_its_password(self) -> None:
        for text in ["", " ", "tiger", "mysql://shop:tiger@localhost/shop", "jdbc:postgresql://localhost/shop?password=tiger",
                     " postgresql://shop:tiger@localhost/shop", "postgresql://shop:tiger@lily@localhost/shop",
                     "postgresql://shop:tiger/lily@localhost/shop", "postgresql://shop:42/tiger?user=lily@localhost",
                     "postgresql://shop:tiger%lily@localhost/shop", "postgresql://shop:tiger%00@localhost/shop",
                     "postgresql://shop:tiger@[::1/shop", "postgresql://shop:tiger", "postgresql://shop:tiger/shop",
                     "postgresql://localhost?password=tiger@lily", "postgresql://localhost/shop?password=tiger&lily",
                     "postgresql://localhost/shop&password=tiger", "password=tiger lily", "password=tiger lily=1",
                     "password='tiger lily", "user= password=tiger", "options= password=tiger",
                     "host=localhost;password=tiger", "dbname=postgresql://shop:tiger@localhost/shop"]:
            with self.subTest(text):
                registry = self.open(text)
                error = registry.call("validate")
                self.assertRegex(error, "^INVALID_ARGUMENT: the connection string of the registry ")
                self.assertNotRegex(error, "tiger|lily|42")
                self.assertEqual((registry.read(), registry.swap("none", "a")), (error, error))


@unittest.skipUnless(postgres_server.can_run(), postgres_server.NEEDS)
class Database(RegistryTest):
    directory: pathlib.Path
    postgres: Postgres

    @classmethod
    def setUpClass(cls) -> None:
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.postgres = Postgres(cls.directory, "127.0.0.1", free_port())
        cls.addClassCleanup(cls.postgres.stop)

    def setUp(self) -> None:
        self.postgres.sql("SET client_min_messages = error", "DROP TABLE IF EXISTS vigil_registry", "ALTER ROLE shop RESET ALL")
        until(lambda: not self.postgres.connections())

    def assert_times_out(self, call: Callable[[], str]) -> None:
        began = time.monotonic()
        self.assertRegex(call(), "^DEADLINE_EXCEEDED: PostgreSQL: ")
        self.assertTrue(SHORT_MS <= (time.monotonic() - began) * 1000 < SHORT_MS + 1000)

    def assert_no_swap_is_lost(self, url: str) -> None:
        """Three processes with four threads each create the table and the row at the same time, too."""
        registries = [self.open(url) for _ in range(3)]
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            self.assertEqual(list(pool.map(lambda each: each.call("count", LONG_MS, "g"), registries)), ["OK"] * 3)
        self.assertEqual(registries[0].read(), "300")

    def test_a_swap_succeeds_only_from_the_expected_value(self) -> None:
        registry = self.open(self.postgres.url())
        self.assertEqual([registry.read(), registry.swap("a", "b"), registry.swap("", "b"), registry.swap("none", "a"),
                          registry.swap("none", "b"), registry.swap("b", "c"), registry.read(), registry.swap("a", ""),
                          registry.read(), registry.read("other")],
                         ["none", "differs", "differs", "swapped", "differs", "differs", "a", "swapped", "", "none"])

    def test_a_value_may_have_any_ascii_characters(self) -> None:
        registry, text = self.open(self.postgres.url()), "'; \\' $1 $3 \"--"
        self.assertEqual([registry.swap("none", text, text), registry.swap(text, text * 2, text), registry.read(text)],
                         ["swapped", "swapped", text * 2])

    def test_concurrent_swaps_lose_nothing_even_if_the_default_is_serializable(self) -> None:
        self.postgres.sql("ALTER ROLE shop SET default_transaction_isolation = serializable")
        self.assert_no_swap_is_lost(self.postgres.url())
        until(lambda: len(self.postgres.connections()) == 3)

    @unittest.skipUnless(postgres_server.PGBOUNCER, "needs .ci/setup tools")
    def test_it_works_behind_pgbouncer_and_leaves_nothing_in_the_session(self) -> None:
        bouncer = PgBouncer(self.directory, self.postgres, free_port())
        self.addCleanup(bouncer.stop)
        self.postgres.sql("ALTER ROLE shop SET synchronous_commit = off")
        self.assert_no_swap_is_lost(bouncer.url())
        left = subprocess.check_output(["psql", "-XAt", bouncer.url(), "-c", "SHOW statement_timeout", "-c",
                                        "SHOW synchronous_commit", "-c", "SELECT count(*) FROM pg_prepared_statements"], text=True)
        self.assertEqual(left.split(), ["0", "off", "0"])

    def test_a_swap_is_durable_even_if_the_default_is_not(self) -> None:
        self.postgres.sql("ALTER ROLE shop SET synchronous_commit = off", "SET ROLE shop",
                          "CREATE TABLE vigil_registry (group_name text PRIMARY KEY, value text, "
                          "setting text DEFAULT current_setting('synchronous_commit'))")
        self.assertEqual(self.open(self.postgres.url()).swap("none", "a"), "swapped")
        self.assertEqual(self.postgres.sql("SELECT setting FROM vigil_registry"), "on")

    def test_a_role_that_may_not_create_the_table_is_told_the_statements(self) -> None:
        self.postgres.sql(f"CREATE ROLE the_role LOGIN PASSWORD '{PASSWORD}'", "REVOKE CREATE ON SCHEMA public FROM PUBLIC")
        registry = self.open(self.postgres.url("the_role"))
        self.assertRegex(error := registry.read(), "^FAILED_PRECONDITION: PostgreSQL: permission denied for schema")
        [(create, grant)] = re.findall("(CREATE TABLE .*); (GRANT .*);", error)
        self.assertTrue(create in DEPLOYING.read_text(), "the documents show another statement")
        self.postgres.sql(create)
        self.assertRegex(registry.read(), f"permission denied for table .*{grant}")
        self.postgres.sql(grant)
        self.assertEqual([registry.swap("none", "a"), registry.swap("a", "b"), registry.read()], ["swapped", "swapped", "b"])

    def test_a_stopped_server_keeps_the_time_out(self) -> None:
        registry = self.open(self.postgres.url())
        self.assertEqual(registry.swap("none", "a"), "swapped")
        self.addCleanup(self.postgres.send_signal, signal.SIGCONT)
        idle = self.open(self.postgres.url())
        self.assertEqual(idle.read(), "a")
        self.postgres.send_signal(signal.SIGSTOP)
        self.assert_times_out(lambda: registry.read(ms=SHORT_MS))  # This call has a connection.
        self.assert_times_out(lambda: registry.swap("a", "b", ms=SHORT_MS))  # This call connects.
        self.assertEqual(idle.call("disconnect"), "OK")
        self.postgres.send_signal(signal.SIGCONT)
        self.assertEqual(registry.read(), "a")

    def test_calls_that_wait_for_a_lock_leave_no_connections_behind(self) -> None:
        registry = self.open(self.postgres.url())
        self.assertEqual(registry.swap("none", "a"), "swapped")
        with subprocess.Popen(self.postgres.psql(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
            assert holder.stdin and holder.stdout
            print("BEGIN; LOCK vigil_registry; SELECT 'locked';", file=holder.stdin, flush=True)
            self.assertEqual(holder.stdout.readline(), "locked\n")
            for _ in range(2):
                self.assert_times_out(lambda: registry.swap("a", "b", ms=SHORT_MS))
            until(lambda: not self.postgres.connections())
        self.assertEqual(registry.read(), "a")

    def test_a_silent_first_host_does_not_hide_the_second(self) -> None:
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        registry = self.open(self.postgres.url().replace("@", f"@127.0.0.1:{silent.getsockname()[1]},"))
        self.assert_times_out(lambda: registry.read(ms=SHORT_MS))
        self.assertEqual(registry.read(), "none")

    def test_it_connects_again_after_a_restart_of_the_server(self) -> None:
        registry = self.open(self.postgres.url())
        self.assertEqual(registry.swap("none", "a"), "swapped")
        self.postgres.stop()  # The server sends a notice to each client.
        errors = [registry.read(), registry.read()]
        self.postgres.start()
        for error in errors:
            self.assertRegex(error, "^UNAVAILABLE: PostgreSQL: ")
        self.assertEqual(registry.read(), "a")

    def test_it_keeps_one_connection_until_disconnect(self) -> None:
        registry = self.open(self.postgres.url())
        self.assertEqual((registry.call("validate"), self.postgres.connections()), ("OK", []))
        self.assertEqual(registry.read(), "none")
        [connection] = self.postgres.connections()
        self.assertEqual((registry.swap("none", "a"), self.postgres.connections()), ("swapped", [connection]))
        registry.call("disconnect")
        until(lambda: not self.postgres.connections())
        self.assertEqual(registry.read(), "a")

    def test_notices_are_not_printed(self) -> None:
        self.postgres.sql("ALTER ROLE shop SET client_min_messages = debug5")
        self.assertEqual(self.open(self.postgres.url()).read(), "none")

    def test_no_error_shows_the_password(self) -> None:
        for url, reason in [(self.postgres.url(password="tiger%40lily"), "password authentication failed"),
                            (self.postgres.url("tiger", "tiger"), "password authentication failed"),
                            (self.postgres.url() + "2", "does not exist"),
                            (self.postgres.url() + "?sslmode=any", "sslmode"),
                            (self.postgres.url().replace(f":{self.postgres.port}/", f":{free_port()}/"), "refused")]:
            error = self.open(url).read()
            self.assertRegex(error, f"^UNAVAILABLE: PostgreSQL: .*{reason}")
            self.assertNotRegex(error, "tiger|lily")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
