"""Runs the programs of examples/, and checks what they print.

    examples_test.py DIRECTORY_OF_THE_PROGRAMS [VIGIL-CLI]
"""

import itertools
import pathlib
import re
import socket
import sys
import time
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


@unittest.skipUnless((EXAMPLES / "grpc_service").exists(), "it needs gRPC's plug-in for protoc")
class GrpcService(programs.ProgramTest):
    def launch(self, name, *arguments, environment=()):
        return self.start("env", "no_grpc_proxy=127.0.0.1", *environment,
                          EXAMPLES / "grpc_service" / name, *arguments)

    def serve(self, name, *arguments, environment=()):
        server = self.launch(name, *arguments, environment=environment)
        self.assertEqual(server.stdout.readline(), "listening\n")
        return server

    def call(self, address, *words):
        return self.finish(self.launch("grpc_client", address, *words))

    def error_of(self, address, *words):
        return self.launch("grpc_client", address, *words).communicate()[0]

    def stop(self, shop):
        shop.terminate()
        self.finish(shop)

    def await_a_shared_product(self, addresses, prefix):
        """Returns the id of a product that was loaded once for all these replicas."""
        for number in itertools.count():
            product = f"{prefix}{number}"
            self.call(addresses[0], "get", product)
            # A loaded value travels in the background, so each attempt gives it a little longer.
            time.sleep(0.05 * number)
            if len({self.call(address, "get", product) for address in addresses}) == 1:
                return product

    def test_three_replicas_share_loads_and_invalidations_and_stop_at_sigterm(self):
        catalog, a, b, c, *peers = programs.free_addresses(7)
        self.serve("grpc_catalog", catalog)
        shops = [self.serve("grpc_shop", address, catalog,
                            environment=[f"PEERS={','.join(peers)}", f"LISTEN={listen}", "CATALOG_TIMEOUT=1h"])
                 for address, listen in zip((a, b, c), peers)]
        product = self.await_a_shared_product([a, b, c], "tea")

        self.assertRegex(self.call(b, "raise", product), "^101")
        self.assertRegex(self.call(b, "get", product), "^101")
        # A replica that a loaded machine has delayed is not in sync, and may learn it later. The
        # entry's time to live is longer than this test's time-out.
        programs.until(lambda: all(self.call(each, "get", product).startswith("101") for each in (a, c)))
        self.assertEqual(self.error_of(c, "get", ""), "error 3: the id is empty\n")
        self.assertRegex(self.call(b, "metrics"), r'vigil_cache_requests_total{.*result="hit".*} [1-9]')

        self.stop(shops[0])
        self.await_a_shared_product([b, c], "coffee")

    def start_shop_whose_catalog_hangs(self, timeout):
        """Returns the shop, its address, and the socket on which the catalog listens."""
        catalog = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        address, node = programs.free_addresses(2)
        shop = self.serve("grpc_shop", address, f"127.0.0.1:{catalog.getsockname()[1]}",
                          environment=[f"CATALOG_TIMEOUT={timeout}", f"PEERS={node}"])
        return shop, address, catalog

    def test_a_call_to_the_catalog_has_a_deadline(self):
        _, address, _ = self.start_shop_whose_catalog_hangs("50ms")
        self.assertRegex(self.error_of(address, "get", "tea"), "^error 4")
        self.assertRegex(self.error_of(address, "raise", "tea"), "^error 4")

    def test_a_cancelled_request_does_not_wait_for_its_load(self):
        shop, address, catalog = self.start_shop_whose_catalog_hangs("1h")
        client = self.launch("grpc_client", address, "get", "tea")
        load = self.enterContext(catalog.accept()[0])
        # An empty SETTINGS frame completes the handshake of HTTP/2, for which gRPC has a time-out.
        load.sendall(bytes([0, 0, 0, 4, 0, 0, 0, 0, 0]))
        client.kill()
        self.stop(shop)  # gRPC's Shutdown waits until every handler has finished.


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
            self.until(lambda: late.metric("members") == 3)
            exporter.terminate()
            self.assertEqual(exporter.wait(), 0)

    def test_the_manifest_removes_the_rolling_update_of_an_earlier_one(self):
        """The API server refuses OnDelete beside the rollingUpdate that it has added by default."""
        self.assertIn("updateStrategy: {type: OnDelete, rollingUpdate: null}", pods.MANIFEST.read_text())

    def test_the_memory_limit_leaves_room_for_max_memory(self):
        manifest = pods.MANIFEST.read_text()
        max_memory = int(re.search(r"MAX_MEMORY, value: (\d+)mb", manifest)[1])
        limit = int(re.search(r"limits: {memory: (\d+)Gi}", manifest)[1]) * 1024
        self.assertLess(1.25 * max_memory + 24 + 64 + 30, limit)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
