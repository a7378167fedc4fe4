"""vigil.Cache and the backends for Django, on a shared node.

    cache_test.py LIBRARY
"""

import asyncio
import concurrent.futures
import importlib
import json
import logging
import os
import pathlib
import re
import shutil
import signal
import socket
import sys
import tempfile
import threading
import time
import types
import unittest
import unittest.mock

import redis
from django.utils.module_loading import import_string

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "install"))
import documents
import programs
from programs import until

vigil = programs.import_vigil()
backends = importlib.import_module("vigil.django")
logging.getLogger("vigil").setLevel(logging.CRITICAL)


def random_price(item, size="small"):
    return [item, size, os.urandom(8).hex()]


def succeeds(write, *arguments):
    try:
        return not write(*arguments)
    except vigil.OutcomeUnknownError:
        return False


class CacheTest(programs.ProgramTest):
    FAIL_OPEN = False

    def setUp(self):
        super().setUp()
        self.threads = self.enterContext(concurrent.futures.ThreadPoolExecutor(8))
        self.options = {"data_dir": self.directory / "data", "shared": True, "host_timeout": 60, "open_timeout": 200}
        self.node = self.open()

    def open(self, **options):
        """Each has its own connections and its own local copy, as another process has."""
        return self.enterContext(vigil.Node(**self.options | options))

    def backend(self, kind=backends.Cache, location="site", max_staleness=10, **options):
        cache = kind(location, {"OPTIONS": self.options | options, "MAX_STALENESS": max_staleness,
                                "FAIL_OPEN": self.FAIL_OPEN})
        self.addCleanup(cache.node.close)
        return cache

    def journal_files(self, directory="data"):
        return [pathlib.Path(folder, name) for folder, _, names in os.walk(self.directory / directory / "invalidations")
                for name in names if not folder.endswith("/fallbacks")]

    def calls_of(self, command):
        return self.node.redis().info("commandstats").get("cmdstat_" + command, {"calls": 0})["calls"]


class Loads(CacheTest):
    def test_callers_that_miss_together_share_one_load(self):
        cache, loads = vigil.Cache(self.node, "c", timeout=60), []

        def load():
            loads.append(1)
            until(lambda: self.calls_of("cache.mget") >= 4)
            return "value"

        results = self.threads.map(lambda _: cache.get("k", load), range(4))
        self.assertEqual((list(results), loads), ([b"value"] * 4, [1]))

    def test_a_loader_gets_the_missing_keys_and_sets_their_options(self):
        cache, asked = vigil.Cache(self.node, "c", not_found_ttl=3600), []

        def load(keys):
            asked.append(sorted(keys))
            return {"tagged": vigil.CacheEntry("t", tags=["x"]), "brief": vigil.CacheEntry(b"", ttl=0)}

        cache.set("set", "s")
        for _ in range(2):
            self.assertEqual(cache.get_many(["set", "tagged", "none", "brief"], load), [b"s", b"t", None, b""])
        self.assertEqual(asked, [["brief", "none", "tagged"], ["brief"]])
        self.assertEqual(cache.get_many(["text"], lambda _: {b"text": "v"}), [b"v"])
        cache.invalidate_tag("x")
        self.assertEqual((cache.get_if_present("tagged"), cache.get_if_present("set")), (None, b"s"))
        pipeline = self.node.redis().pipeline()
        cache.clear(pipeline=pipeline)
        self.assertEqual(cache.get_if_present("set"), b"s")
        pipeline.execute()
        self.assertIsNone(cache.get_if_present("set"))
        cache.set("set", "s")
        cache.invalidate("set")
        self.assertIsNone(cache.get_if_present("set"))

    def test_a_guard_invalidates_at_its_end_and_stays_open_after_an_exception(self):
        cache, other = vigil.Cache(self.node, "guarded"), vigil.Cache(self.node, "beside")

        def intents():
            return self.node.redis().execute_command("INFO", "caches")["stored_cache1"]["open_intents"]

        with cache.guard_change("k", other.tag("t")) as guard:
            cache.set("k", "old")
            cache.set("kept", "v")
            other.set("tagged", "old", tags=["t"])
            self.assertEqual(intents(), 1)
        self.assertEqual((cache.get_if_present("k"), other.get_if_present("tagged")), (None, None))
        self.assertEqual((intents(), guard.was_late, cache.get_if_present("kept")), (0, False, b"v"))

        with self.assertLogs("vigil", "WARNING"), cache.guard_change("k", limit=0.001) as guard:
            time.sleep(0.01)
        self.assertTrue(guard.was_late)

        async def fail():
            async with cache.guard_change("k"):
                cache.set("k", "old")
                raise KeyError

        self.assertRaises(KeyError, asyncio.run, fail())
        self.assertIsNone(cache.get_if_present("k"))
        self.assertEqual(intents(), 1)

    def test_the_exception_of_a_loader_is_raised_unless_there_is_a_stale_value(self):
        cache = vigil.Cache(self.node, "c", stale_if_error=3600)
        self.assertRaises(redis.ResponseError, cache.get, "a", lambda: self.node.redis().execute_command("NONSENSE"))
        self.assertRaisesRegex(vigil.Error, "is loading", cache.get, "b", lambda: cache.get("b", str))
        self.assertRaises(SystemExit, cache.get, "c", sys.exit)
        self.assertEqual(cache.get("c", lambda: "next"), b"next")
        cache.set("d", "stale", ttl=0.001)
        until(lambda: cache.get_if_present("d") is None)
        self.assertEqual(cache.get("d", lambda: 1 / 0), b"stale")

    def test_a_value_that_the_codec_cannot_read_is_a_miss(self):
        vigil.Cache(self.node, "c").set("k", "{")
        cache = vigil.Cache(self.node, "c", codec=json)
        self.assertEqual((cache.get_if_present("k"), cache.get("k", lambda: [1])), (None, [1]))

    def test_a_decorated_function_runs_once_for_each_set_of_arguments(self):
        cache = vigil.Cache(self.node, "c", codec=json)
        price = cache.memoize()(random_price)
        self.assertEqual(first := price("tea"), price(size="small", item="tea"))
        self.assertEqual(price("tea", "large")[1], "large")
        cache.invalidate(price.key("tea"))
        self.assertNotEqual(price("tea"), first)
        self.assertRaisesRegex(TypeError, "object", price, object())
        self.assertRaisesRegex(TypeError, "bound method", cache.memoize(), self.calls_of)

    def test_tasks_share_one_load_and_take_it_over_from_a_task_that_is_cancelled(self):
        cache, loads = vigil.Cache(self.node, "c", timeout=60, codec=json), []

        @cache.memoize(key=str)
        async def load(_):
            loads.append(asyncio.current_task())
            await asyncio.sleep(1000 if len(loads) == 1 else 0)
            return len(loads)

        async def run():
            tasks = [asyncio.ensure_future(load(7)) for _ in range(50)]
            while not loads or self.calls_of("cache.mget") < 50:
                await asyncio.sleep(0.01)
            loads[0].cancel()
            return await asyncio.gather(*(task for task in tasks if task is not loads[0]))

        self.assertEqual(asyncio.run(run()), [2] * 49)


class Embedded(programs.ProgramTest):
    def test_a_hit_asks_no_port_and_follows_each_write(self):
        for options in {}, {"peers": []}:
            node = self.enterContext(vigil.Node(host_timeout=60, **options))
            cache = vigil.Cache(node, "c", not_found_ttl=3600)
            for invalidate in lambda: cache.invalidate("k"), lambda: cache.invalidate_tag("t"), cache.clear:
                self.assertEqual(cache.get("k", lambda: vigil.CacheEntry("", tags=["t"])), b"")
                self.assertEqual(cache.get("k", None), b"")
                cache.set("k", "v", tags=["t"])
                self.assertEqual(cache.get("k", None), b"v")
                invalidate()
                self.assertIsNone(cache.get_if_present("k"))
            self.assertEqual([cache.get("none", loader) for loader in (lambda: None, None)], [None, None])
            self.assertEqual([cache.status()[each] for each in ("hits", "misses")], [7, 7])
            cache.set("k", "v")
            with unittest.mock.patch.object(node._caches, "read", side_effect=AssertionError):
                self.assertEqual(cache.get("k", None), b"v")
            self.assertRaisesRegex(vigil.InvalidArgumentError, "max_staleness",
                                   vigil.Cache(node, "c", max_staleness=1).get, "k", None)
            node.close()
            self.assertRaises(vigil.ClosedError, cache.get, "k", None)

    def test_a_program_may_have_more_caches_than_its_node_remembers(self):
        with vigil.Node(host_timeout=60) as node:
            caches = [vigil.Cache(node, str(number)) for number in range(1100)]
            self.assertEqual({cache.get_if_present("k") for cache in caches}, {None})

    @unittest.skipIf(sys.version_info < (3, 14), "annotations are lazy since Python 3.14")
    def test_memoize_evaluates_no_annotation(self):
        self.assertEqual(self.run_python("""
import json
@vigil.Cache(vigil.Node(), "c", codec=json).memoize()
def price_of(item: Item) -> money.Money:
    return 990
print(price_of("tea"))
"""), "990\n")


class LocalCopy(CacheTest):
    def setUp(self):
        super().setUp()
        self.options["local_cache_bytes"] = 16 << 20
        self.node = self.open()

    def test_by_default_each_hit_asks_the_host(self):
        del self.options["local_cache_bytes"]
        cache, django = vigil.Cache(self.open(), "c"), self.backend()
        cache.set("k", "v"), django.set("k", "v")
        self.assertEqual([(cache.get("k", None), django.get("k")) for _ in range(3)], [(b"v", "v")] * 3)
        self.assertEqual(self.calls_of("cache.peek"), 6)

    def test_a_hot_hit_sends_nothing_and_is_counted(self):
        cache = vigil.Cache(self.node, "c")
        cache.set("k", "v")
        self.assertEqual({cache.get("k", None) for _ in range(100)}, {b"v"})
        self.assertEqual((self.calls_of("cache.peek"), cache.status()["hits"]), (1, 100))

    def test_the_writer_sees_its_write_at_once_and_others_after_the_next_turn_of_the_host(self):
        writer, reader, host = vigil.Cache(self.node, "c"), vigil.Cache(self.open(), "c"), self.node.redis()

        def expect(value):
            self.assertEqual((writer.get_if_present("k"), host.ping() and reader.get_if_present("k")), (value, value))

        for invalidate in [lambda: writer.invalidate("k"), lambda: writer.invalidate_tag("t"), writer.clear] * 20:
            for value in b"first", b"second":
                writer.set("k", value, tags=["t"])
                expect(value)
            invalidate()
            expect(None)

    def test_a_signal_handler_may_use_the_cache_during_a_read(self):
        cache = vigil.Cache(self.node, "c")
        cache.get_if_present("k")
        host = programs.pause_host_in(self.directory)
        signal.signal(signal.SIGUSR1, lambda *_: (os.kill(host, signal.SIGCONT), cache.set("l", cache.get("m", str))))
        threading.Timer(0.1, signal.pthread_kill, [threading.get_ident(), signal.SIGUSR1]).start()
        self.assertEqual((cache.get_if_present("k"), cache.get_if_present("l")), (None, b""))

    def test_a_copy_does_not_serve_a_cache_with_a_lower_max_staleness(self):
        lax, strict = (vigil.Cache(self.node, "c", max_staleness=bound) for bound in (float("inf"), 60))
        lax.set("k", "v")
        self.assertEqual([cache.get("k", None) for cache in (lax, strict, strict, lax)], [b"v"] * 4)
        self.assertEqual(self.calls_of("cache.peek"), 2)
        with self.assertRaisesRegex(vigil.InvalidArgumentError, "max_staleness"):
            vigil.Cache(self.node, "c", max_staleness=1).get("k", None)

    def test_it_is_bounded(self):
        cache = vigil.Cache(self.open(local_cache_bytes=20_000), "c")
        for key in map(str, range(30)):
            cache.set(key, bytes(1000)), cache.get(key, None)
        cache.get("29", None), cache.get("0", None)
        self.assertEqual(self.calls_of("cache.peek"), 31)

    def test_it_ends_with_its_host(self):
        with vigil.Node(socket_dir=self.directory / "socket", shared=True, host_timeout=60, local_cache_bytes=1 << 20) as node:
            cache = vigil.Cache(node, "c")
            cache.set("k", "v"), cache.get("k", None)
            programs.kill_hosts_in(self.directory / "socket")
            self.assertIsNone(cache.get_if_present("k"))


class DefaultWrites(CacheTest):
    def expect_all_to_raise(self, cache):
        for write in (lambda: cache.set("k", 1), lambda: cache.set_many({"k": 1}), lambda: cache.delete("k"),
                      lambda: cache.delete_many("k"), cache.clear, lambda: cache.set("k", 1, 0),
                      lambda: cache.set("k", bytes(64 << 20)), lambda: cache.set("template.cache.by_hand", 1)):
            self.assertRaisesRegex(vigil.OutcomeUnknownError, "may still serve the old value", write)
        for update in lambda: cache.add("k", 1), lambda: cache.touch("k"), lambda: cache.incr("k"):
            with self.assertRaises(vigil.Error) as raised:
                update()
            self.assertNotIsInstance(raised.exception, ValueError)
        self.assertEqual((cache.get("other"), cache.get_or_set("other", 2)), (None, 2))

    def test_each_write_raises_on_a_machine_that_has_lost_its_group_and_is_delivered_later(self):
        members = dict(zip("ab", programs.free_addresses(2)))
        a, b = ({"group": "g", "node_id": name, "members": members, "data_dir": self.directory / name} for name in "ab")
        writer, reader = self.backend(host_timeout=0.1, **a), self.backend(**b)
        until(lambda: succeeds(writer.set, "k", "old", None))
        peer = programs.pause_host_in(self.directory / "b")
        with unittest.mock.patch("vigil.django._cache._WRITE_SECONDS", 0):
            self.expect_all_to_raise(writer)
        os.kill(peer, signal.SIGCONT)
        until(lambda: succeeds(reader.set, "probe", 1) and reader.get_many(["probe", "k"]) == {"probe": 1})

    def test_each_write_raises_beside_a_hung_host(self):
        cache = self.backend(host_timeout=0.05)
        programs.pause_host_in(self.directory)
        with unittest.mock.patch("vigil.django._cache._WRITE_SECONDS", 0):
            self.expect_all_to_raise(cache)

    def test_a_write_waits_for_a_host_that_stalls_or_restarts(self):
        cache, host = self.backend(host_timeout=0.05), programs.pause_host_in(self.directory)
        self.enterContext(unittest.mock.patch("vigil.django._cache._WRITE_SECONDS", 60))
        self.assertIsNone(cache.get("k"))  # From now on, the host counts as down.
        written = self.threads.submit(cache.set, "k", 1)
        os.kill(host, signal.SIGCONT)
        self.assertIsNone(written.result())
        programs.kill_hosts_in(self.directory)
        self.assertEqual(cache.incr("k"), 2)


class Outages(CacheTest):
    FAIL_OPEN = True

    def test_without_a_host_the_loader_answers_and_writes_are_kept_as_invalidations(self):
        patient, patient_django = vigil.Cache(self.node, "c", ack="disk"), self.backend()
        cache, django = vigil.Cache(self.open(host_timeout=0.1), "c"), self.backend(host_timeout=0.1)
        patient_django.set_many({"set": 1, "deleted": 1, "kept": 1}, None), patient.set("k", "old", ttl=3600)
        programs.pause_host_in(self.directory)
        self.assertEqual(cache.get("k", lambda: "loaded"), b"loaded")
        self.assertRaises(vigil.OutcomeUnknownError, cache.invalidate, "k")
        self.assertEqual((django.set("set", 2), django.delete("deleted"), django.get("set"), django.get_or_set("new", 3)),
                         (None, False, None, 3))
        self.assertEqual((django.add("new", 1), django.touch("kept")), (False, False))
        self.assertRaises(backends.IncrementError, django.incr, "kept")
        programs.kill_hosts_in(self.directory)
        until(lambda: self.assertIsNone(django.get("set")) or django.get("kept"))
        until(lambda: patient.get_if_present("k") is None and not patient_django.get_many(["set", "deleted"]))

    def test_add_and_touch_raise_if_they_may_have_been_applied(self):
        first, second = self.backend(host_timeout=0.1), self.backend(host_timeout=0.11)
        self.backend().set("connected", 1)
        until(lambda: first.touch("connected") and second.touch("connected"))
        programs.pause_host_in(self.directory)
        with unittest.mock.patch("vigil.django._cache._FAILOVER_SECONDS", 0):
            self.assertRaises(vigil.OutcomeUnknownError, first.add, "k", 1)
            self.assertRaises(vigil.OutcomeUnknownError, second.touch, "k")

    def test_a_worker_of_another_group_gets_misses_and_keeps_its_deletes_for_its_own_group(self):
        self.backend().set("k", "v")
        cache = self.backend(group="g", node_id="a", members={"a": "127.0.0.1:1"}, open_timeout=0)
        self.assertEqual((cache.get("k"), cache.set("l", "v"), self.backend().get("k")), (None, None, "v"))
        self.assertRaisesRegex(vigil.UnavailableError, "another node", cache.node.get, "k")
        cache.delete("k"), cache.node.close()
        [file] = self.journal_files()
        vigil.stop_host(self.directory / "data")  # The next host replays its files before it serves.
        self.open()
        self.assertEqual((file.exists(), self.backend().get("k")), (True, "v"))

    def test_a_new_host_delivers_the_journals_of_a_killed_host_and_of_its_worker(self):
        members = dict(zip("ab", programs.free_addresses(2)))
        a, b = ({"group": "g", "node_id": name, "members": members, "data_dir": self.directory / name} for name in "ab")
        writer, reader = self.backend(host_timeout=0.1, close_timeout=0.1, **a), self.backend(**b)
        reader.node.wait_until_ready(200), until(lambda: not reader.set_many({"by_host": 1, "by_worker": 1, "kept": 1}))
        until(lambda: writer.get("kept"))
        peer = programs.pause_host_in(self.directory / "b")
        with self.open(close_timeout=0.1, **a) as node:
            self.assertRaises(vigil.OutcomeUnknownError, vigil.Cache(node, "site", timeout=0.01).invalidate, ":1:by_host")
        programs.pause_host_in(self.directory / "a")
        writer.get("any"), writer.delete("by_worker"), writer.node.close()
        programs.kill_hosts_in(self.directory / "a")
        self.assertEqual(len(self.journal_files("a")), 2)
        self.open(**a), os.kill(peer, signal.SIGCONT)
        until(lambda: reader.get_many(["by_host", "by_worker", "kept"]) == {"kept": 1})

    def test_a_reboot_that_loses_the_journal_clears_its_caches(self):
        in_memory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.addCleanup(programs.kill_hosts_in, in_memory)
        site_address, address = programs.free_addresses(2)
        self.options = {"group": "g", "peers": site_address, "secret": "s" * 32, "shared": True, "open_timeout": 200}
        site = self.open(socket_dir=self.directory / "site", listen=site_address, host_timeout=60)
        caches = {name: vigil.Cache(site, name, ttl=3600, timeout=60) for name in ("by_host", "by_worker", "untouched")}

        for directory in in_memory / "socket", self.directory / "socket":
            site.wait_until_ready(200)
            for cache in caches.values():
                cache.set("k", "old")
            peer = programs.pause_host_in(self.directory / "site")
            with self.open(socket_dir=directory, listen=address, host_timeout=0.5) as node:
                self.assertRaises(vigil.Error, vigil.Cache(node, "by_host", timeout=0.01).invalidate, "k")
                programs.pause_host_in(directory)
                self.assertRaises(vigil.Error, vigil.Cache(node, "by_worker", timeout=0.01).invalidate, "k")
            programs.kill_hosts_in(directory)
            if directory.parent == in_memory:
                shutil.rmtree(directory)
            else:  # The files stay without their unsynced lines, and the boot gets another ID.
                for file in self.journal_files("socket"):
                    file.write_bytes(b"")
                for fallback in list((directory / "invalidations/fallbacks").iterdir()):
                    fallback.rename(fallback.with_suffix(".earlier"))
            os.kill(peer, signal.SIGCONT)
            with self.open(socket_dir=directory, listen=address):
                until(lambda: [cache.get_if_present("k") for cache in caches.values()] == [None, None, b"old"])
                until(lambda: not list(directory.glob("invalidations/*/*")))
            vigil.stop_host(directory)

    def test_a_journal_without_a_fallback_keeps_its_writes_and_warns(self):
        self.backend().set_many({"deleted": 1, "kept": 1})
        (self.directory / "data/invalidations").mkdir()
        (self.directory / "data/invalidations/fallbacks").touch()
        cache, host = self.backend(host_timeout=0.1), programs.pause_host_in(self.directory)
        with self.assertLogs("vigil") as logged:
            cache.get("any"), cache.delete("deleted")
            until(lambda: "a reboot would lose" in str(logged.output))
        os.kill(host, signal.SIGCONT)
        self.assertEqual(until(lambda: cache.get_many(["deleted", "kept"])), {"kept": 1})
        until(lambda: "a reboot would lose" in (self.directory / "data/host-log.txt").read_text())

    def test_a_cache_node_and_a_member_leave_each_others_journals(self):
        [address] = programs.free_addresses(1)
        self.options = {"group": "g", "secret": "s" * 32, "socket_dir": self.directory / "socket", "shared": True}
        member, peer = {"node_id": "a", "members": {"a": address}}, {"peers": address, "listen": address}
        with self.open(**member):
            (cache := self.backend(host_timeout=0.1, open_timeout=0, **peer)).delete("k"), cache.node.close()
        vigil.stop_host(self.directory / "socket"), self.open(**member).close(), vigil.stop_host(self.directory / "socket")
        self.assertEqual(len(self.journal_files("socket")), 1)
        (other := self.directory / "socket/invalidations/of a member").write_text("CACHE.CLEAR Yw==\n")
        self.open(**peer)
        until(lambda: self.journal_files("socket") == [other])

    def test_invalidations_outlast_a_process_that_is_killed_while_the_host_is_away(self):
        cache, other = (vigil.Cache(self.node, name, ack="disk", ttl=3600) for name in ("c", "other"))
        cache.set("a key", "old"), cache.set("tagged", "old", tags=["t"]), cache.set("kept", "v"), other.set("k", "old")
        programs.pause_host_in(self.directory)
        self.run_python("""
import contextlib, logging
logging.disable()
node = vigil.Node(data_dir="data", shared=True, host_timeout=0.05, open_timeout=0)
cache = vigil.Cache(node, "c")
for write in lambda: cache.invalidate("a key"), lambda: cache.invalidate_tag("t"), vigil.Cache(node, "other").clear:
    with contextlib.suppress(vigil.OutcomeUnknownError):
        write()
os._exit(0)
""")
        programs.kill_hosts_in(self.directory)
        until(lambda: (self.directory / "data/invalidations/members-").exists() and not self.journal_files())
        self.assertEqual(os.listdir(self.directory / "data/invalidations/fallbacks"), [])
        self.assertEqual([*map(cache.get_if_present, ["a key", "tagged", "kept"]), other.get_if_present("k")],
                         [None, None, b"v", None])

    def test_a_new_host_applies_the_kept_invalidations_before_it_serves(self):
        vigil.Cache(self.node, "c", ack="disk", ttl=3600).set("999", "old")
        programs.pause_host_in(self.directory)
        worker = self.start_python("""
import contextlib, logging, signal
logging.disable()
cache = vigil.Cache(vigil.Node(data_dir="data", shared=True, host_timeout=0.05, open_timeout=0), "c")
for key in range(1000):
    with contextlib.suppress(vigil.OutcomeUnknownError):
        cache.invalidate(str(key))
os.kill(os.getpid(), signal.SIGSTOP)  # The process keeps the lock on its file.
""")
        os.waitpid(worker.pid, os.WUNTRACED)
        programs.kill_hosts_in(self.directory)
        self.assertIsNone(self.open().redis().execute_command("CACHE.GETIFPRESENT", "c", "999"))

    def test_a_worker_forgets_its_oldest_sets_but_no_delete(self):
        keys = ["untouched", "deleted", 0, 29]
        self.backend().set_many(dict.fromkeys(keys, "old"))
        cache = self.backend(host_timeout=0.1)
        host = programs.pause_host_in(self.directory)
        with self.assertLogs("vigil") as logged, unittest.mock.patch("vigil._journal._SETS_MAX", 10):
            cache.get("any"), cache.delete("deleted")
            for key in "deleted", *range(30):
                cache.set(key, "new")
            os.kill(host, signal.SIGCONT)
            self.assertEqual(until(lambda: cache.get_many(keys)), {"untouched": "old", 0: "old"})
            until(lambda: "are forgotten" in str(logged.output))

    def test_a_write_that_can_be_neither_delivered_nor_kept_raises(self):
        cache = self.backend(host_timeout=0.05)
        (self.directory / "data/invalidations").touch()
        programs.pause_host_in(self.directory)
        for write in lambda: cache.delete("k"), lambda: cache.set("k", 1), cache.clear:
            self.assertRaisesRegex(vigil.Error, "cannot be kept", write)

    def test_an_embedded_node_replays_the_journal_of_a_worker_that_has_left(self):
        self.node.close(), vigil.stop_host(self.directory / "data"), os.remove(self.directory / "data/host-log.txt")
        owner = self.start_python("node = vigil.Node(data_dir='data'); print(flush=True); sys.stdin.read()")
        owner.stdout.readline()
        reader, cache = self.backend(), self.backend(host_timeout=0.1)
        reader.set_many({"deleted": 1, "kept": 1}), reader.get("deleted")
        owner.send_signal(signal.SIGSTOP), os.waitpid(owner.pid, os.WUNTRACED)
        cache.get("any"), cache.delete("deleted")
        with unittest.mock.patch.object(cache.node._caches, "_hand_over", return_value=False) as hand_over:
            owner.send_signal(signal.SIGCONT)
            until(lambda: hand_over.called)  # The owner has answered the pending attachments.
            cache.node.close()
        until(lambda: reader.get_many(["deleted", "kept"]) == {"kept": 1})

    def test_a_set_that_a_hung_host_reads_late_does_not_undo_a_delete(self):
        cache, late = self.backend(host_timeout=0.05), self.node.connect()
        host = programs.pause_host_in(self.directory)
        with late:  # The script delays the set until the host has seen the journal.
            late.sendall(b'EVAL_RO "for i = 1, 3e7 do end" 0\r\nCACHE.SET site :1:k 1\r\n')
        cache.get("any"), cache.delete("k"), cache.node.close()
        os.kill(host, signal.SIGCONT)
        until(lambda: self.calls_of("cache.set") and not self.journal_files())
        self.assertIsNone(self.backend().get("k"))

    def test_a_site_outlasts_the_removal_of_its_directory(self):
        (run := self.directory / "run").mkdir()
        self.options = {"peers": [], "socket_dir": run / "socket", "open_timeout": 200}
        cache = self.backend(host_timeout=0.1)
        shutil.rmtree(run), until(lambda: not programs.hosts_in(run))
        self.assertEqual((cache.get("k"), cache.set("k", 1)), (None, None))
        self.assertRaisesRegex(vigil.Error, "cannot be kept", cache.delete, "k")
        run.mkdir()
        until(lambda: cache.set("k", 1) or cache.get("k"))

    def test_a_worker_writes_a_removed_journal_again(self):
        self.backend().set_many({"deleted": 1, "kept": 1})
        cache, host = self.backend(host_timeout=0.1), programs.pause_host_in(self.directory)
        cache.get("any"), cache.delete("deleted"), shutil.rmtree(self.directory / "data/invalidations")
        os.kill(host, signal.SIGCONT)
        self.assertEqual(until(lambda: cache.get_many(["deleted", "kept"])), {"kept": 1})

    def test_a_refused_directory_gives_misses(self):
        self.directory.chmod(0o777)
        cache = backends.Cache("", {"OPTIONS": {"socket_dir": self.directory}})
        with self.assertLogs("vigil", "ERROR"):
            self.assertEqual((cache.get("k", 1), cache.get_many("k"), cache.get_or_set("k", 2)), (1, {}, 2))
        self.assertRaisesRegex(vigil.PermissionDeniedError, "install -d", cache.delete, "k")
        self.assertRaises(vigil.PermissionDeniedError, cache.set, "k", 1)

    def test_a_refused_directory_fails_no_cached_page(self):
        self.directory.chmod(0o777)
        self.assertEqual(self.run_python("""
import logging, django.conf, django.http, django.template, django.test
from django.views.decorators.cache import cache_page
logging.disable()
django.conf.settings.configure(ALLOWED_HOSTS=["*"], USE_I18N=False,
                               CACHES={"default": {"BACKEND": "vigil.django.Cache", "OPTIONS": {"socket_dir": "."}}})
engine = django.template.Engine(builtins=["django.templatetags.cache"])
page = engine.from_string("{% cache 60 a %}pa{% endcache %}{% cache 0 b %}ge{% endcache %}").render(django.template.Context())
print(cache_page(60)(lambda _: django.http.HttpResponse(page))(django.test.RequestFactory().get("/")).content)
"""), "b'page'\n")

    def test_a_new_session_fails_at_its_first_attempt(self):
        self.assertEqual(self.run_python(f"""
import logging, warnings, django.conf, django.contrib.sessions.backends.cache as sessions
logging.disable(), warnings.simplefilter("ignore")
options = dict(group="g", peers="127.0.0.1:1", listen="{programs.free_addresses(1)[0]}", secret="s" * 32, socket_dir="s")
django.conf.settings.configure(CACHES=dict(default=dict(BACKEND="vigil.django.Cache", OPTIONS=options)))
try:
    sessions.SessionStore().create()
except vigil.UnavailableError:
    print("unavailable")
"""), "unavailable\n")

    def test_a_value_that_is_too_large_to_send_is_no_outage(self):
        (cache := self.backend()).set("large", "old")
        self.assertEqual(cache.set_many({"a": 1, "large": bytes(64 << 20), "b": 2}), ["large"])
        self.assertEqual(cache.get_many(["a", "large", "b"]), {"a": 1, "b": 2})

    def test_a_key_may_have_any_length(self):
        cache, key = self.backend(), "k" * 70_000
        with self.assertWarns(RuntimeWarning):
            self.assertEqual((cache.add(key, 1), cache.incr(key), cache.get(key + "l"), cache.delete(key)), (True, 2, None, True))

    def test_a_group_with_empty_peers_is_refused(self):
        options = {"group": "g", "secret": "s" * 32, "peers": "", "socket_dir": self.directory / "socket"}
        self.assertRaisesRegex(vigil.InvalidArgumentError, "peers is empty", vigil.Node, **options)
        with self.assertRaisesRegex(vigil.InvalidArgumentError, "peers is empty"):
            backends.Cache("", {"OPTIONS": options}).get("k")

    def test_fail_open_is_refused_as_text_or_without_a_journal(self):
        self.assertRaisesRegex(vigil.InvalidArgumentError, "FAIL_OPEN", backends.Cache, "", {"FAIL_OPEN": "false"})
        self.assertRaisesRegex(vigil.InvalidArgumentError, '"shared"', self.backend, peers="localhost:7001", shared=False)

    def test_a_host_with_empty_peers_takes_no_write_of_the_group(self):
        self.options = {"socket_dir": self.directory / "socket", "shared": True}
        self.open(peers="")
        cache = self.backend(group="g", secret="s" * 32, peers=programs.free_addresses(1))
        self.assertEqual((cache.add("lock", 1), cache.delete("k"), cache.node.close()), (False, False, None))
        [file] = self.journal_files("socket")
        vigil.stop_host(self.directory / "socket"), self.open(peers="")
        self.assertTrue(file.exists())

    def test_a_job_with_a_new_cache_node_delivers_its_writes_or_fails(self):
        site_address, job_address = programs.free_addresses(2)
        self.options = {"group": "g", "peers": site_address, "secret": "s" * 32, "open_timeout": 200}
        site = self.backend(socket_dir=self.directory / "site", listen=site_address, host_timeout=60)
        until(lambda: not site.set_many(dict.fromkeys(["early", "late", "kept"], "old")))

        def start_job(call, join_seconds, delivery_seconds):
            job = self.start_python(f"""
import logging, vigil.django
logging.disable()
vigil._cache_client._JOIN_SECONDS, vigil._job._DELIVERY_SECONDS = {join_seconds}, {delivery_seconds}
vigil.django._cache._FAILOVER_SECONDS = min({join_seconds}, 2)
vigil.django.Cache("site", dict(FAIL_OPEN=True, OPTIONS=dict({self.options}, socket_dir="job", listen="{job_address}"))).{call}
print("returned", flush=True)
unflushed = open("output", "w")
unflushed.write("complete")
""")
            self.assertEqual(job.stdout.readline(), "returned\n")
            return job

        def end_container(job):
            status = job.wait()
            self.assertEqual((self.directory / "output").read_text(), "complete")
            if status != 0:  # Otherwise the node may have a vote to give up.
                programs.kill_hosts_in(self.directory / "job")
            stopped = self.start(sys.executable, "-m", "vigil", "stop", "job").wait()
            shutil.rmtree(self.directory / "job")
            return status, stopped

        host = programs.pause_host_in(self.directory / "site")
        for call in 'set("lost", "new")', 'delete("lost")':
            self.assertEqual(end_container(start_job(call, 0, 0)), (1, 1))
        job = start_job('set("late", "new"), vigil.django._backend._nodes.popitem()[1].close()', 0, 200)
        os.kill(host, signal.SIGCONT)
        self.assertEqual(end_container(job), (0, 0))
        self.assertEqual(end_container(start_job('set("early", "new")', 200, 200)), (0, 0))
        self.assertEqual(site.get_many(["late", "early", "kept"]), {"early": "new", "kept": "old"})

    def test_a_job_fails_if_it_loses_its_group_and_ends_with_kept_writes(self):
        [address] = programs.free_addresses(1)
        options = {"group": "g", "peers": address, "listen": address, "secret": "s" * 32, "socket_dir": "job"}
        job = self.start_python(f"""
import logging, sys, vigil.django
logging.disable()
cache = vigil.django.Cache("site", dict(FAIL_OPEN=True, OPTIONS=dict({options}, open_timeout=200)))
cache.node.wait_until_ready()
vigil._waiting.When(lambda: not cache.set_many(dict(k="old")) and not cache.node._caches.journal.joining_since()).wait(200)
print("joined", flush=True)
sys.stdin.readline()
vigil._job._DELIVERY_SECONDS = vigil.django._cache._FAILOVER_SECONDS = 0
cache.delete("k")
print("returned", flush=True)
""")
        self.assertEqual(job.stdout.readline(), "joined\n")
        programs.pause_host_in(self.directory / "job")
        self.assertEqual((job.communicate("\n")[0], job.returncode), ("returned\n", 1))

    def test_the_first_get_or_set_of_a_new_cache_node_reaches_its_group(self):
        addresses = programs.free_addresses(2)
        self.options = {"group": "g", "peers": addresses[0], "secret": "s" * 32, "open_timeout": 200, "host_timeout": 60}
        site = self.backend(socket_dir=self.directory / "site", listen=addresses[0])
        until(lambda: not site.set_many({"ready": 1}))
        self.run_python(f"""
import vigil.django
vigil._cache_client._JOIN_SECONDS = 200
vigil.django.Cache("site", dict(OPTIONS=dict({self.options}, socket_dir="new", listen="{addresses[1]}"))).get_or_set("k", 1)
""")
        self.assertEqual((site.get("k"), site.add("k", 2)), (1, False))

    def test_no_page_fails_or_waits_while_the_group_is_being_founded(self):
        own, silent = programs.free_addresses(1)[0], self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.assertEqual(self.run_python(f"""
import logging, time, django.conf, django.core.wsgi, django.http, django.test, django.urls
from django.core.cache import cache
from django.views.decorators.cache import cache_page
logging.disable()
options = dict(group="g", peers="{own},127.0.0.1:{silent.getsockname()[1]}", listen="{own}", secret="s" * 32,
               socket_dir="s", host_timeout=60, open_timeout=200)
django.conf.settings.configure(ALLOWED_HOSTS=["*"], ROOT_URLCONF="__main__", DEBUG_PROPAGATE_EXCEPTIONS=True, SECRET_KEY="s",
                               CACHES=dict(default=dict(BACKEND="vigil.django.Cache", FAIL_OPEN=True, OPTIONS=options)))

@cache_page(60)
def page(_):
    cache.set("k", 1), cache.delete("k"), cache.delete_many("k"), cache.clear()
    return django.http.HttpResponse(repr([cache.get("k"), cache.get_or_set("k", 2), cache.add("l", 1), cache.touch("l")]))

urlpatterns = [django.urls.path("", page)]
response = django.core.wsgi.get_wsgi_application()(django.test.RequestFactory().get("/").environ, lambda *_: None)
response.close()
print(response.content, os.path.exists("s/JOINING"), time.time() - os.stat("s/JOINING").st_mtime < 60)
vigil._job._DELIVERY_SECONDS = 1000  # A worker does not wait at its end, and does not fail.
"""), "b'[None, 2, False, False]' True True\n")

    def test_a_cache_node_that_has_been_in_its_group_keeps_a_delete(self):
        [address] = programs.free_addresses(1)
        self.options = {"group": "g", "peers": address, "listen": address, "secret": "s" * 32,
                        "socket_dir": self.directory / "socket", "shared": True, "open_timeout": 200}
        reader, cache = self.backend(host_timeout=60), self.backend(host_timeout=0.1)
        until(lambda: not reader.set_many({"deleted": 1, "kept": 1}))
        until(lambda: not (self.directory / "socket/JOINING").exists())
        host = programs.pause_host_in(self.directory / "socket")
        self.assertEqual((cache.get("any"), cache.delete("deleted")), (None, False))
        os.kill(host, signal.SIGCONT)
        until(lambda: reader.get_many(["deleted", "kept"]) == {"kept": 1})

    def test_the_host_keeps_undelivered_lines_when_it_compacts_its_journal(self):
        (folder := self.directory / "a/invalidations").mkdir(parents=True)
        lines = ["CACHE.CLEAR ZA== ", "CACHE.INVALIDATETAG Yw== dA==", "CACHE.INVALIDATE Yw== aw==", "CACHE.INVALIDATE Yw== bA== SET"]
        (folder / "file").write_text("\n".join(lines + lines[-1:] * 10_000))
        self.open(group="g", node_id="a", members=dict(zip("abc", programs.free_addresses(3))), data_dir=folder.parent,
                  close_timeout=0.1).close()
        vigil.stop_host(folder.parent)
        [file] = self.journal_files("a")
        self.assertCountEqual(filter(None, file.read_text().splitlines()), lines)

    def test_a_machine_without_its_group_caches_alone(self):
        cache = self.backend(group="g", node_id="a", members=dict(zip("abc", programs.free_addresses(3))),
                             data_dir=self.directory / "a", down_after=0.2)
        until(lambda: self.is_outage_known(cache.node))
        began = time.monotonic()
        self.assertEqual((cache.set_many({"a": 1, "b": 2}), cache.delete("b")), (["a", "b"], False))
        self.assertEqual((cache.get_many("ab"), cache.get_or_set("c", 3), cache.get_or_set("c", 4)), ({"a": 1}, 3, 3))
        self.assertEqual((cache.add("d", 1), cache.touch("a")), (False, False))
        self.assertRaises(ValueError, cache.incr, "a")
        self.assertLess(time.monotonic() - began, self.options["host_timeout"])

    def is_outage_known(self, node):
        with self.assertRaises(vigil.OutcomeUnknownError) as failed:
            vigil.Cache(node, "probe", timeout=0.01).clear()
        return "too few members" in str(failed.exception)

    def test_a_load_ends_with_its_process_although_a_child_lives_on(self):
        self.start_python("""
def die():
    if os.fork() == 0:
        sys.stdin.read()
    os._exit(0)
vigil.Cache(vigil.Node(data_dir="data", shared=True, host_timeout=60), "c", abandon_load_after=3600).get("k", die)
""").wait()
        self.assertEqual(vigil.Cache(self.node, "c", timeout=60).get("k", lambda: "v"), b"v")

    def test_an_invalidation_outlasts_a_host_that_could_not_deliver_it(self):
        members = dict(zip("abc", programs.free_addresses(3)))
        nodes = [self.open(group="g", node_id=name, members=members, data_dir=self.directory / name) for name in "abc"]
        nodes[0].wait_until_ready(200)
        caches = [vigil.Cache(node, "c", timeout=60, ttl=3600) for node in nodes]
        caches[0].set("k", "old")
        until(lambda: all(cache.get_if_present("k") for cache in caches))
        name, node = next(each for each in zip("abc", nodes) if each[1].redis().role()[0] != b"master")
        others = [self.directory / other for other in "abc" if other != name]
        for other in others:
            programs.pause_host_in(other)
        self.assertRaises(vigil.OutcomeUnknownError, vigil.Cache(node, "c", timeout=0.05).invalidate, "k")
        programs.kill_hosts_in(self.directory)
        for each in nodes:
            each.wait_until_ready(200)
        until(lambda: not any(each.redis().execute_command("CACHE.GETIFPRESENT", "c", "k") for each in nodes))


class Django(CacheTest):
    def test_both_backends_keep_the_contract(self):
        for cache in self.backend(), self.backend(backends.DurableCache):
            for value in None, True, -7, 2**70, "7", b"", {"a": [1.5]}:
                cache.set("k", value)
                self.assertEqual((repr(cache.get("k", "missing")), "k" in cache), (repr(value), True))
            self.assertRaises(TypeError, cache.incr, "k")
            self.assertEqual([cache.add("k", 1), cache.delete("k"), cache.delete("k"), cache.touch("k"), cache.add("k", 2**60)],
                             [False, True, False, False, True])
            self.assertEqual((cache.incr("k", 3), cache.decr("k"), cache.incr_version("k")), (2**60 + 3, 2**60 + 2, 2))
            self.assertRaises(ValueError, cache.incr, "k")
            self.assertEqual(cache.set_many({"a": 1, "b": 2, "c": 3, "d": 4}, None), [])
            cache.set("a", 5, 0), cache.touch("b", -1), cache.add("e", 5, 0), cache.touch("c", 0.05)
            self.assertEqual((cache.get_many("abde"), cache.get_or_set("d", 5), cache.get_or_set("f", list)), ({"d": 4}, 4, []))
            until(lambda: "c" not in cache)
            cache.clear()
            self.assertEqual((cache.get("d"), cache.add("d", 1)), (None, True))

    def test_three_sites_with_peers_share_a_cache(self):
        caches, addresses = [], programs.free_addresses(3)
        for address in addresses:
            caches.append(backends.Cache("", {"OPTIONS": {
                "group": "shop", "peers": ",".join(addresses), "secret": "s" * 32, "listen": address,
                "socket_dir": str(self.directory / address)}}))
            self.addCleanup(caches[-1].node.close)
        until(lambda: succeeds(caches[0].set, "k", "v") and caches[2].get("k") == "v")

    def test_a_node_with_peers_holds_only_caches(self):
        self.options = {"peers": [], "socket_dir": self.directory / "socket", "host_timeout": 60, "open_timeout": 200}
        for node in self.open(shared=True), self.enterContext(vigil.Node(peers=[], host_timeout=60)):
            self.assertEqual((cache := vigil.Cache(node, "c")).get("k", lambda: "v"), b"v")
            self.assertEqual((cache.status()["loads"], "vigil_cache" in node.metrics()), (1, True))
            for call in (lambda: node.set("k", "v"), lambda: vigil.Queue(node, "q").work(print, threading.Event()),
                         lambda: self.backend(backends.DurableCache).set("k", "v")):
                self.assertRaisesRegex(vigil.FailedPreconditionError, "data_dir", call)
        [address] = programs.free_addresses(1)
        with vigil.Node(group="g", peers=address, listen=address, host_timeout=60) as listed:
            self.assertRaisesRegex(vigil.FailedPreconditionError, "without peers", vigil.Lock(listed, "l").acquire)
        writer, reader = self.backend(), self.backend(host_timeout=59)
        self.assertEqual((writer.add("n", 1), reader.get("n"), writer.incr("n")), (True, 1, 2))
        self.assertEqual(writer.node.redis().ping() and reader.get("n"), 2)

    def test_get_or_set_does_not_store_a_value_from_before_a_delete(self):
        cache = self.backend()

        def read_before_a_change():
            cache.delete("k")
            return "old"

        self.assertEqual((cache.get_or_set("k", read_before_a_change), cache.get("k")), ("old", None))
        self.assertEqual((asyncio.run(cache.aget_or_set("k", read_before_a_change)), cache.get("k")), ("old", None))

    def test_get_or_set_waits_for_the_group_only_after_a_miss(self):
        cache = self.backend()
        self.assertEqual((cache.get_or_set("k", 1), asyncio.run(cache.aget_or_set("l", 2))), (1, 2))
        self.assertEqual((cache.get_or_set("k", 3), self.calls_of("cache.update")), (1, 2))

    def test_get_or_set_keeps_its_contract(self):
        cache = self.backend()
        self.assertEqual((cache.get_or_set("none", None), cache.get_or_set("none", 1), cache.get("none", 1)), (None,) * 3)
        self.assertEqual((cache.get_or_set("n", 0, None), cache.incr("n"), cache.add("n", 5)), (0, 1, False))
        self.assertEqual((cache.get_or_set("brief", 1, 0), cache.get("brief")), (1, None))
        self.assertEqual(cache.get_or_set("nested", lambda: cache.get_or_set("nested", 1) + 1), 2)
        self.assertEqual(len(set(self.threads.map(lambda _: cache.get_or_set("token", object().__repr__), range(20)))), 1)
        vigil.Cache(self.node, "site").set(":1:unreadable", "?")
        self.assertEqual((cache.get_or_set("unreadable", 1), cache.get("unreadable")), (1, 1))

    def test_the_error_of_a_default_reaches_only_its_own_caller(self):
        cache, waiters = self.backend(), []

        def fail():
            waiters.append(self.threads.submit(cache.get_or_set, "k", "own"))
            until(lambda: self.calls_of("cache.mget") == 2)
            raise vigil.UnavailableError("of the default")

        self.assertRaisesRegex(vigil.UnavailableError, "of the default", cache.get_or_set, "k", fail)
        self.assertEqual([each.result() for each in waiters], ["own"])

    def test_a_batch_is_one_request(self):
        cache, data = self.backend(local_cache_bytes=1 << 20), {str(number): number for number in range(100)}
        self.assertEqual((cache.set_many(data), cache.get("7"), cache.get_many([*data, "none"])), ([], 7, data))
        self.assertEqual(cache.get_many(data), data)  # from the local copy
        cache.delete_many(data)
        self.assertEqual([self.calls_of("cache." + verb) for verb in ("mset", "mpeek", "minvalidate")], [1, 1, 1])
        self.assertEqual((cache.get_many(data), cache.get_many([]), cache.set_many({})), ({}, {}, []))

    def test_max_staleness_bounds_the_local_copy_beside_a_hung_host(self):
        self.assertRaisesRegex(vigil.InvalidArgumentError, "MAX_STALENESS", self.backend, max_staleness=2)
        self.backend().set("k", "v")
        self.options["local_cache_bytes"] = 1 << 20
        lax, strict = self.backend(host_timeout=0.2), self.backend(host_timeout=0.1, max_staleness=3)
        with unittest.mock.patch("vigil._local_copy.now", return_value=0) as now:
            until(lambda: lax.get("k") and strict.get_many("kl"))
            programs.pause_host_in(self.directory)
            for now.return_value, values in (2.9, ["v", "v"]), (3, ["v", None]), (10, [None, None]):
                self.assertEqual([lax.get("k"), strict.get("k")], values)

    def test_max_staleness_decides_whether_an_unconfirmed_node_serves(self):
        members = dict(zip("ab", programs.free_addresses(2)))
        a, b = ({"group": "g", "node_id": name, "members": members, "data_dir": self.directory / name} for name in "ab")
        bounded, unbounded = self.backend(**a), self.backend(max_staleness=float("inf"), **a)
        self.open(**b).wait_until_ready(200)
        until(lambda: succeeds(bounded.set, "k", "v"))
        bounded.node.set("synced", "", ack="quorum-durable", timeout=60)
        programs.pause_host_in(self.directory / "b"), programs.kill_hosts_in(self.directory / "a")
        until(lambda: unbounded.get("k"))
        self.assertEqual((bounded.get("k"), bounded.get_many("kl"), unbounded.get_many("kl")), (None, {}, {"k": "v"}))

    def test_a_system_check_warns_about_sessions_in_the_cache(self):
        self.assertEqual(self.run_python("""
import django, django.conf, django.core.checks
settings = django.conf.settings
settings.configure(INSTALLED_APPS=["vigil.django"], SESSION_ENGINE="django.contrib.sessions.backends.cached_db",
                   CACHES={"default": {"BACKEND": "vigil.django.Cache"}, "safe": {"BACKEND": "vigil.django.DurableCache"}})
django.setup()
for settings.SESSION_CACHE_ALIAS in "default", "safe":
    print([each.id for each in django.core.checks.run_checks()])
"""), "['vigil.W001']\n[]\n")

    def test_add_and_incr_are_atomic(self):
        for cache in self.backend(), self.backend(backends.DurableCache):
            self.assertEqual(sum(self.threads.map(lambda _: cache.add("n", 0), range(50))), 1)
            self.assertCountEqual(self.threads.map(lambda _: cache.incr("n"), range(100)), range(1, 101))

    def test_a_durable_write_is_one_command(self):
        sessions = self.backend(backends.DurableCache)
        sessions.set("alice", 1)
        self.assertNotIn("cmdstat_info", sessions.node.redis().info("commandstats"))

    def test_neither_clear_nor_eviction_removes_a_job_or_a_session(self):
        self.options.update(data_dir=self.directory / "small", max_memory="16mb")
        cache, sessions = self.backend(), self.backend(backends.DurableCache, "sessions")
        jobs = cache.node.redis()
        jobs.rpush("celery", "job"), sessions.set("alice", 1)
        self.assertEqual(cache.set_many({number: bytes(50_000) for number in range(600)}), [])
        self.assertLess(len(cache.get_many(range(600))), 400)
        cache.clear()
        self.assertEqual(sessions.get("alice"), 1)
        sessions.clear()
        self.assertEqual(jobs.keys(), [b"celery"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
