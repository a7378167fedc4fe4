"""The Go example.

    go_test.py LIBRARY
"""

import http.client
import sys
import unittest

import go_programs
import programs


def request(address, method, path, body=None):
    connection = http.client.HTTPConnection(address)
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        return response.read() if response.status == 200 else response.status
    finally:
        connection.close()


class Go(programs.ProgramTest):
    def test_two_replicas_of_the_example_share_their_cache(self):
        go_programs.run_go(self.directory, ["build", "-o", "shop"], "examples/go_service/main.go")
        peers = programs.free_addresses(2)
        options = f"VIGIL_OPTIONS=group shop\nsecret {'s' * 32}\npeers {','.join(peers)}\nlisten "
        replicas = [self.start("env", options + each, "./shop", "-http", "127.0.0.1:0") for each in peers]
        a, b = (each.stdout.readline().split()[-1] for each in replicas)

        def prices():
            return [request(each, "GET", "/prices/tea") for each in (a, b)]

        # A change is refused until the replicas have formed their group.
        programs.until(lambda: all(request(each, "PUT", "/prices/milk", "1") == b"" for each in (a, b)))
        self.assertEqual(prices(), [404, 404])
        self.assertEqual(request(a, "PUT", "/prices/tea", "990"), b"")
        programs.until(lambda: prices() == [b"990"] * 2)  # A replica that is not in sync may lag.
        (self.directory / "tea.price").write_text("1090")
        self.assertEqual(request(a, "GET", "/prices/tea"), b"990")
        self.assertEqual(request(b, "POST", "/imported"), b"")
        programs.until(lambda: prices() == [b"1090"] * 2)
        for each in replicas:
            each.terminate()
            self.finish(each)

    def test_a_loader_that_panics_blocks_no_key(self):
        go_programs.run_go(self.directory, ["test"], "tests/install/loader_test.go")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
