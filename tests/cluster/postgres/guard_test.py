"""Guarded changes against a real PostgreSQL: three replicas read, and writers die in the middle of a change.

    guard_test.py GUARD_SERVICE KILLS [TEST...]
"""

import collections
import pathlib
import random
import signal
import subprocess
import sys
import time
import unittest

import postgres_server

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "install"))
import programs

SERVICE, KILLS = sys.argv[1], int(sys.argv[2])
PROMISE_SECONDS = 3
FAILOVER_SECONDS = 5
Answer = collections.namedtuple("Answer", "cached true is_in_sync is_master")


@unittest.skipUnless(postgres_server.can_run(), postgres_server.NEEDS)
class Guards(programs.ProgramTest):
    TIMEOUT_SECONDS = 240 + KILLS

    def setUp(self):
        super().setUp()
        *self.addresses, primary, standby = programs.free_addresses(5)
        self.standby_port, self.lag_ms, self.replicas = int(standby.split(":")[1]), 0, []
        self.primary = postgres_server.Postgres(self.directory, "127.0.0.1", int(primary.split(":")[1]))
        self.addCleanup(self.primary.stop)
        self.primary.sql("SET ROLE shop", "CREATE TABLE items (id int PRIMARY KEY, version int DEFAULT 0)",
                         f"INSERT INTO items SELECT generate_series(0, {2 * KILLS})")

    def spawn(self, *arguments):
        process = self.enterContext(subprocess.Popen([SERVICE, *map(str, arguments)], stdin=subprocess.PIPE,
                                                     stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def start_replicas(self, source):
        for address in self.addresses:
            self.replicas.append(self.spawn("replica", address, self.lag_ms, self.primary.url(), source.url(), 2 * KILLS))
        programs.until(lambda: all(each.is_in_sync for each in self.ask(1)))

    def ask(self, key):
        for replica in self.replicas:
            print(key, file=replica.stdin, flush=True)
        return [Answer(*map(int, replica.stdout.readline().split())) for replica in self.replicas]

    def writer(self, key, mode, share):
        return ["writer", self.addresses[0], self.lag_ms, self.primary.url(), key, mode, share]

    def kill_writers(self, mode, keys, wait=PROMISE_SECONDS, longest_share=1.2):
        """Kills a writer of each key. Returns the keys that were old on a replica in sync, `wait` seconds later."""
        due, old, changed = collections.deque(), [], 0

        def check_next():
            nonlocal changed
            at, key = due.popleft()
            time.sleep(max(0, at - time.monotonic()))
            answers = [each for each in self.ask(key) if each.is_in_sync]
            changed += answers[0].true
            old.extend(key for each in answers if each.cached != each.true)

        for key in keys:
            self.ask(key)
            writer = subprocess.run([SERVICE, *map(str, self.writer(key, mode, random.uniform(0, longest_share)))], check=False)
            self.assertEqual(writer.returncode, -signal.SIGKILL)
            due.append((time.monotonic() + wait, key))
            while due[0][0] <= time.monotonic():
                check_next()
        while due:
            check_next()
        print(f"{mode}: {len(keys)} kills, {changed} changes, {len(set(old))} keys stayed old", file=sys.stderr)
        self.assertGreater(changed, 0)
        return old

    def test_a_killed_writer_leaves_an_old_value_only_without_a_guard(self):
        self.start_replicas(self.primary)
        self.assertEqual(self.kill_writers("guard", range(1, KILLS + 1)), [])
        self.assertNotEqual(self.kill_writers("plain", range(KILLS + 1, 2 * KILLS + 1), longest_share=0.6), [])

    def test_the_group_finishes_for_a_writer_that_is_cut_off_even_if_the_master_dies(self):
        self.start_replicas(self.primary)
        for key, wait in (1, PROMISE_SECONDS), (2, PROMISE_SECONDS + FAILOVER_SECONDS):
            master = self.replicas[[each.is_master for each in self.ask(key)].index(1)]
            writer = self.spawn(*self.writer(key, "hang", 1e9))
            self.assertEqual(writer.stdout.readline(), "changed\n")
            writer.send_signal(signal.SIGSTOP)
            if key == 2:
                master.kill()
                self.replicas.remove(master)
            time.sleep(wait)
            self.assertEqual({each.cached for each in self.ask(key)}, {1})

    def test_no_value_of_a_lagging_standby_stays(self):
        standby = postgres_server.Standby(self.directory, self.primary, self.standby_port, delay_seconds=2)
        self.addCleanup(standby.stop)
        self.lag_ms = 3000
        self.start_replicas(standby)
        self.assertEqual(self.kill_writers("guard", range(1, 21), wait=2 + PROMISE_SECONDS, longest_share=3), [])


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
