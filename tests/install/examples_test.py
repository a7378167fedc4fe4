"""Runs the programs of examples/, and checks what they print.

    examples_test.py DIRECTORY_OF_THE_PROGRAMS
"""

import pathlib
import re
import sys
import unittest

import documents
import programs

EXAMPLES = pathlib.Path(sys.argv[1]).resolve()


class Examples(programs.ProgramTest):
    TIMEOUT_SECONDS = 60

    def output_of(self, name):
        return self.finish(self.start(EXAMPLES / name))

    def test_hello(self):
        self.assertEqual(self.output_of("hello"), "hello, world\n")

    def test_coroutines(self):
        if not (EXAMPLES / "coroutines").exists():
            self.skipTest("it needs asio and g++")
        self.assertEqual(self.output_of("coroutines"), "welcome\nwelcome\ntoo many visits\n")

    def test_cache_evicts_and_mostly_hits(self):
        hits, misses, evicted = map(int, re.findall(r"\d+", self.output_of("cache")))
        self.assertGreater(hits, misses)
        self.assertGreater(evicted, 0)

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

    def test_pod_takes_the_arguments_of_the_stateful_set_and_closes_at_sigterm(self):
        manifest = (documents.ROOT / "vigil/package/kubernetes/statefulset.yaml").read_text()
        names = re.findall(r"- ([\w-]+)=\S+:7001", manifest)
        addresses = dict(zip(names, programs.free_addresses(len(names))))
        members = [f"{name}={address}" for name, address in addresses.items()]
        pods = {name: self.start("env", "VIGIL_SECRET=" + "s" * 32, EXAMPLES / "pod", name,
                                 address, *members) for name, address in addresses.items()}

        def await_master(pod):
            for line in pod.stdout:
                if (master := re.fullmatch(r"visit \d+ \(master (.*)\)\n", line)[1]) in pods:
                    return master
            self.fail("the pod has ended")

        masters = [await_master(pod) for pod in pods.values()]
        master = pods.pop(masters[-1])
        master.terminate()
        self.finish(master)
        for pod in pods.values():
            await_master(pod)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
