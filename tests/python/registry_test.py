"""The option `registry` of C and Python, against a real PostgreSQL on loopback.

    registry_test.py LIBRARY
"""

import importlib
import logging
import pathlib
import re
import subprocess
import sys
import types
import typing
import unittest

import django.conf
from django.utils.module_loading import import_string

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS / "install"), str(TESTS / "cluster/postgres")]
import postgres_server
import programs
from programs import until

vigil = programs.import_vigil()
backends = importlib.import_module("vigil.django")
logging.getLogger("vigil").setLevel(logging.CRITICAL)
SECRET = "s" * 32
PARTS_OF_THE_PASSWORD = "tiger|lily"


class Options(programs.ProgramTest):
    def test_a_bad_option_is_named_without_the_password(self) -> None:
        good = {"group": "g", "secret": SECRET, "listen": "127.0.0.1:1", "registry": "postgresql://shop:tiger@localhost/shop"}
        for change, named in [({"registry": ""}, "the option registry"),
                              ({"registry": "postgresql://shop:tiger@lily@localhost/shop"}, "%40"),
                              ({"registry": "password=tiger lily"}, "connection string"),
                              ({"registry_lease": 1}, "registry_lease"),
                              ({"registry_lease": "tiger"}, "the option registry_lease"),
                              ({"data_dir": self.directory}, "data_dir cannot be combined")]:
            with self.assertRaisesRegex(vigil.InvalidArgumentError, named) as raised:
                vigil.Node(**good | change)
            self.assertNotRegex(str(raised.exception), PARTS_OF_THE_PASSWORD)
        self.assertRaisesRegex(vigil.InvalidArgumentError, "only for a node with a registry", vigil.Node, peers="", registry_lease=30)
        self.assertRaisesRegex(vigil.InvalidArgumentError, '"shared"', backends.Cache, "",
                               {"OPTIONS": good | {"shared": False}, "FAIL_OPEN": True})


@unittest.skipUnless(postgres_server.can_run(), postgres_server.NEEDS)
class Database(programs.ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        database, *self.addresses = programs.free_addresses(4)
        self.postgres = postgres_server.Postgres(self.directory, "127.0.0.1", int(database.split(":")[1]))
        self.addCleanup(self.postgres.stop)
        self.options = {"group": "g", "secret": SECRET, "listen": self.addresses[0], "registry": self.postgres.url(),
                        "socket_dir": self.directory / "socket"}

    def test_three_sites_with_the_settings_of_the_readme_share_a_cache(self) -> None:
        [code] = re.findall(r"```python\n(.*?)```", (TESTS.parent / "README.md").read_text(), re.S)
        django.conf.settings.configure(DATABASES={"default": {
            "ENGINE": "django.db.backends.postgresql", "NAME": "shop", "USER": "shop", "PASSWORD": postgres_server.PASSWORD,
            "HOST": self.postgres.host, "PORT": self.postgres.port}})
        environment, caches = {"SHOP_SECRET": SECRET}, []
        for address in self.addresses:
            settings: dict[str, typing.Any] = {"os": types.SimpleNamespace(environ=environment)}
            exec(code.replace("/run/shop", str(self.directory / address)).replace("[::]:7001", address), settings)
            default = settings["CACHES"]["default"]
            caches.append(import_string(default["BACKEND"])("", default))
            self.addCleanup(caches[-1].node.close)
        for cache in caches:
            cache.node.wait_until_ready(60)
        caches[0].set("k", "v")
        until(lambda: [cache.get("k") for cache in caches] == ["v"] * 3)

    def test_two_machines_share_limits_locks_and_messages(self) -> None:
        a, b = (self.enterContext(vigil.Node(shared=True, **self.options | {"listen": address, "socket_dir": self.directory / address}))
                for address in self.addresses[:2])
        for node in a, b:
            node.wait_until_ready(60)
        self.assertEqual([bool(vigil.RateLimiter(node, "logins", limit=1, window=60).take("ann")) for node in (a, b)], [True, False])
        with vigil.Lock(a, "report"):
            self.assertFalse(vigil.Lock(b, "report", wait=0).acquire())
        self.assertRaisesRegex(vigil.InvalidArgumentError, "registry_lease", vigil.Lock(b, "report", ttl=21).acquire)
        with b.redis().pubsub() as news:
            news.subscribe("news")
            self.assertEqual(news.get_message(timeout=60)["type"], "subscribe")
            a.redis().publish("news", "open")
            self.assertEqual(news.get_message(timeout=60)["data"], b"open")

    def test_vigil_host_takes_a_registry_from_its_file_and_logs_no_password(self) -> None:
        registry = f"host=127.0.0.1 port={self.postgres.port} user=shop password='tiger #lily'"
        options = self.options | {"registry": registry, "registry_lease": "30s"}
        file, log = self.directory / "host.conf", self.directory / "host.log"
        file.write_text("".join(f"{name} {value}\n" for name, value in options.items()))
        file.chmod(0o600)
        host = self.enterContext(subprocess.Popen([pathlib.Path(sys.argv[1]).with_name("vigil-host"), "run", file],
                                                  stderr=self.enterContext(log.open("w"))))
        self.addCleanup(host.terminate)
        until(lambda: "password authentication failed" in log.read_text() or host.poll() is not None)
        self.assertIsNone(host.poll(), log.read_text())
        self.postgres.sql("ALTER ROLE shop PASSWORD 'tiger #lily'")
        with vigil.Node(shared=True, **options) as node:
            node.wait_until_ready(60)
            self.assertNotRegex(node.metrics() + str(node.redis().info()) + log.read_text(), PARTS_OF_THE_PASSWORD)

    def test_an_opener_with_another_registry_is_warned_without_the_passwords(self) -> None:
        self.enterContext(vigil.Node(shared=True, **self.options))
        options = self.options | {"registry": self.postgres.url(password="lily"), "socket_dir": "socket"}
        printed = self.run_python(f"os.dup2(1, 2); vigil.Node(shared=True, **{options!r}).close()")
        self.assertIn("another value of registry", printed)
        self.assertNotRegex(printed + (self.directory / "socket/host-log.txt").read_text(), PARTS_OF_THE_PASSWORD)

    def test_a_private_cache_takes_no_opener_with_a_registry(self) -> None:
        self.enterContext(vigil.Node(shared=True, peers="", socket_dir=self.options["socket_dir"]))
        self.assertRaisesRegex(vigil.UnavailableError, "empty peers", vigil.Node, shared=True, peers="", **self.options)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
