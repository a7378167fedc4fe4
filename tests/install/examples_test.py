"""Runs the programs of examples/, and checks what they print.

    examples_test.py DIRECTORY_OF_THE_PROGRAMS [VIGIL-CLI]
"""

import pathlib
import re
import sys
import unittest

import pods
import programs

EXAMPLES = pathlib.Path(sys.argv[1]).resolve()


class Examples(programs.ProgramTest):
    TIMEOUT_SECONDS = 60

    def output_of(self, name, *arguments):
        return self.finish(self.start(EXAMPLES / name, *arguments))

    def test_hello(self):
        self.assertEqual(self.output_of("hello"), "hello, world\n")

    def test_coroutines(self):
        if not (EXAMPLES / "coroutines").exists():
            self.skipTest("it needs asio and g++")
        self.assertEqual(self.output_of("coroutines"), "welcome\nwelcome\ntoo many visits\n")

    def test_cache_serves_while_its_processes_die(self):
        if not (EXAMPLES / "cache").exists():
            self.skipTest("it needs SQLite")
        phases = self.output_of("cache", *programs.free_addresses(3)).splitlines()[1:]
        self.assertEqual(len(phases), 3)
        for phase in phases:
            requests, failed, _, stale_own, queries, _ = map(int, re.findall(r"\d+", phase))
            self.assertEqual((failed, stale_own), (0, 0), phase)
            self.assertLess(queries, requests, phase)

    def test_change_stream_reports_the_watched_keys(self):
        self.assertCountEqual(
            self.output_of("change_stream").splitlines(),
            ["session:1 = ada", "session:2 = bob", "session:1 was removed", "session:2 expired"])

    def test_leaderboard(self):
        self.assertEqual(self.output_of("leaderboard"),
                         "ann 70\nbob 50\njoe 20\neve is in place 4\n")

    def test_job_queue_does_each_job_once(self):
        self.assertCountEqual(re.findall(r"\w+\.png", self.output_of("job_queue")),
                              ["a.png", "b.png", "c.png"])

    def test_lock_keeps_the_pages_together(self):
        self.assertEqual(re.findall(r"\d", self.output_of("lock")), list("1212"))

    def test_leader(self):
        self.assertEqual(self.output_of("leader"), "tick 1\ntick 2\ntick 3\n")

    def test_rate_limiter(self):
        self.assertEqual(self.output_of("rate_limiter"),
                         "eve may try\neve may try\neve must wait\nann may try\n")

    def test_sessions(self):
        self.assertEqual(self.output_of("sessions"), "ann, visit 1\n")

    def test_counter_survives_its_master_and_repeats_no_number(self):
        addresses = programs.free_addresses(3)
        counters = {name: self.start(EXAMPLES / "counter", name, *addresses) for name in "abc"}
        tickets = []

        def await_master(counter, candidates):
            """Collects tickets up to one that names one of these masters, and returns it."""
            for line in counter.stdout:
                ticket, master = re.fullmatch(r"ticket (\d+) \(master (\w?)\)\n", line).groups()
                tickets.append(ticket)
                if master in candidates:
                    return master
            self.fail("the counter has ended")

        for counter in counters.values():
            master = await_master(counter, counters)
        counters.pop(master).kill()
        for counter in counters.values():
            await_master(counter, counters)
        self.assertCountEqual(tickets, set(tickets))


class Pods(pods.PodTest):
    TIMEOUT_SECONDS = 60
    POD = EXAMPLES / "pod"

    def test_a_new_pod_is_ready_only_when_the_others_reach_it(self):
        for number in range(4):  # the last is no founder
            self.create(number)
        self.until(self.all_are_ready)
        number = int(self.await_write(self.pods[0])[1].removeprefix("shop-"))
        self.delete(number)  # the master, which hands over
        self.until(self.all_are_ready)

        others = list(self.pods.values())
        late = self.create(number, publish=False)
        self.await_write(late)
        self.assertFalse(late.ready())
        self.until(lambda: all(pod.ready() for pod in others))
        self.publish(late)
        self.until(late.ready)

        if len(sys.argv) > 2:
            exporter = late.run("metrics", sys.argv[2])
            self.until(lambda: late.metric("members") == 4)
            exporter.terminate()
            self.assertEqual(exporter.wait(), 0)

    def test_the_memory_limit_leaves_room_for_max_memory(self):
        manifest = pods.MANIFEST.read_text()
        max_memory = int(re.search(r"MAX_MEMORY, value: (\d+)mb", manifest)[1])
        limit = int(re.search(r"limits: {memory: (\d+)Gi}", manifest)[1]) * 1024
        self.assertLess(1.25 * max_memory + 24 + 64 + 30, limit)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
