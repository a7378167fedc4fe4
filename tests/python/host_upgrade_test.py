"""Django workers of release 0.5 and of this build replace each other, as in a reload.

    host_upgrade_test.py LIBRARY OLD_FOLDER

OLD_FOLDER is a result of tests/server/upgrade/build_old_version.
"""

import contextlib
import os
import pathlib
import socket
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "install"))
import programs
from programs import until

programs.import_vigil()
OLD = os.path.realpath(sys.argv[2])


class Worker:
    def __init__(self, test, is_old, **options):
        release = [f"PYTHONPATH={OLD}/source/vigil/python", f"VIGIL_LIBRARY={OLD}/build/vigil/c/libvigil-c.so"]
        self.test, self.process = test, test.start("env", *release * is_old, sys.executable, "-c", f"""
import logging, sys, vigil.django
logging.disable()
cache = vigil.django.Cache("", dict(OPTIONS={options}))
for line in sys.stdin:
    print(eval(line), flush=True)""")

    def __call__(self, expression):
        print(expression, file=self.process.stdin)
        return self.process.stdout.readline().strip() or self.test.fail(expression + " has raised an error")

    def await_caching(self):
        until(lambda: self("cache.set('probe', 1) or cache.get('probe')") == "1")
        return self

    def end(self):
        self.test.finish(self.process)


class Reload(programs.ProgramTest):
    def setUp(self):
        super().setUp()
        [self.address] = programs.free_addresses(1)
        self.member = {"group": "shop", "node_id": "a", "members": {"a": self.address}}

    def has_host(self, is_old):
        with contextlib.suppress(OSError):
            return [os.readlink(f"/proc/{host}/exe").startswith(OLD) for host in programs.hosts_in(self.directory)] == [is_old]

    def test_the_data_stay_through_an_upgrade_and_back(self):
        worker = Worker(self, True, **self.member, data_dir="data", revision=7).await_caching()
        worker("cache.set('k', 'v'), cache.node.set('session', 's')")
        for is_old, memory in (False, "64mb"), (True, "32mb"):
            former, worker = worker, Worker(self, is_old, **self.member, data_dir="data", max_memory=memory).await_caching()
            former.await_caching().end()
            until(lambda: worker("cache.get('k')") and self.has_host(is_old))
            until(lambda: worker("cache.get('k')") == "v")
            self.assertEqual(worker("cache.node.get('session', timeout=60)"), "b's'")

    def test_a_site_moves_from_members_to_peers_and_back_in_one_directory(self):
        peers = {"group": "shop", "peers": self.address}
        worker = Worker(self, True, **self.member, socket_dir="socket").await_caching()
        for is_old, options in (False, peers), (False, self.member), (False, peers), (True, self.member):
            former, worker = worker, Worker(self, is_old, **options, socket_dir="socket", idle_timeout="inf")
            self.assertEqual(worker("cache.get('probe')"), "None")
            former.await_caching().end()
            worker.await_caching()

    def test_an_old_host_with_keys_and_no_disk_stays_and_serves_new_workers(self):
        Worker(self, True, socket_dir="socket").await_caching()("cache.node.set('session', 's')")
        new = Worker(self, False, socket_dir="socket", max_memory="64mb").await_caching()
        new("cache.set_many({'a': 1, 'b': 2, 'c': 3}), cache.delete_many('b'), cache.delete('c')")
        self.assertEqual(new("cache.get_many('abc'), cache.node.get('session')"), "({'a': 1}, b's')")
        self.assertTrue(self.has_host(is_old=True))

    def test_an_old_host_delivers_a_new_journal_and_leaves_its_file(self):
        options = dict(self.member, data_dir="data", default_ack="disk")
        # Version 0.5 must found the group, because it cannot open a group that has begun with the new protocol.
        Worker(self, True, **options).await_caching().end()
        programs.kill_hosts_in(self.directory)
        new = Worker(self, False, **options).await_caching()
        until(lambda: new("cache.set_many({'deleted': 1, 'kept': 1}), cache.node.set('synced', '', timeout=60)").startswith("([],"))
        programs.pause_host_in(self.directory)
        new("cache.get('any'), cache.delete('deleted')"), new.end()
        programs.kill_hosts_in(self.directory)
        old = Worker(self, True, **options).await_caching()
        self.assertEqual(old("cache.get('deleted')"), "None")
        until(lambda: old("cache.get('kept')") == "1")
        until(lambda: not any(each.is_file() for each in (self.directory / "data/invalidations").iterdir()))
        self.assertTrue(any((self.directory / "data/invalidations").glob("members-*/*")))

    def test_options_that_cannot_start_stop_an_old_host_only_once(self):
        old = Worker(self, True, **self.member, data_dir="data").await_caching()
        with socket.create_server(("127.0.0.1", 0)) as taken:
            Worker(self, False, **self.member, data_dir="data", listen="%s:%d" % taken.getsockname()).await_caching()
            old.await_caching()
        self.assertEqual((self.directory / "data/host-log.txt").read_text().count("it was asked to"), 1)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
