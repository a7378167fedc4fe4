"""Django workers of release 0.8 and of this build replace each other, as in a reload.

    host_upgrade_test.py LIBRARY OLD_FOLDER

OLD_FOLDER is a result of tests/server/upgrade/build_old_version.
"""

import contextlib
import os
import pathlib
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
cache = vigil.django.Cache("", dict(FAIL_OPEN=True, OPTIONS={options}))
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
        worker = Worker(self, True, **self.member, data_dir="data").await_caching()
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
        for is_old, options in (False, peers), (False, self.member), (True, peers), (False, self.member):
            former, worker = worker, Worker(self, is_old, **options, socket_dir="socket", idle_timeout="inf")
            self.assertEqual(worker("cache.get('probe')"), "None")
            former.await_caching().end()
            worker.await_caching()

    def test_a_host_with_keys_and_no_disk_stays_and_serves_workers_of_the_other_version(self):
        for is_old in True, False:
            options = {"socket_dir": f"socket{is_old}"}
            (first := Worker(self, is_old, **options).await_caching())("cache.node.set('session', 's')")
            other = Worker(self, not is_old, **options, max_memory="64mb").await_caching()
            other("cache.set_many({'a': 1, 'b': 2, 'c': 3}), cache.delete_many('b'), cache.delete('c')")
            self.assertEqual(other("cache.get_many('abc'), cache.node.get('session')"), "({'a': 1}, b's')")
            self.assertTrue(self.has_host(is_old))
            first.end(), other.end(), programs.kill_hosts_in(self.directory)

    def test_a_host_delivers_and_removes_the_journal_of_the_other_version(self):
        options, journal = dict(self.member, data_dir="data", default_ack="disk"), self.directory / "data/invalidations"
        worker = Worker(self, True, **options).await_caching()
        for is_old in False, True:
            until(lambda: worker("cache.set_many({'deleted': 1, 'kept': 1}), cache.node.set('synced', '', timeout=60)")
                  .startswith("([],"))
            programs.pause_host_in(self.directory)
            worker("cache.get('any'), cache.delete('deleted')"), worker.end()
            programs.kill_hosts_in(self.directory)
            self.assertTrue(any(journal.glob("members-*/*")))
            worker = Worker(self, is_old, **options).await_caching()
            until(lambda: worker("cache.get('kept')") == "1")
            self.assertEqual(worker("cache.get('deleted')"), "None")
            until(lambda: all(each.is_dir() for each in journal.rglob("*")))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
