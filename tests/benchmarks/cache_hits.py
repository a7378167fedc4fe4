#!/usr/bin/python3
"""A hit of 100 bytes on an embedded CacheNode, from Go and from Python, against a GET of Redis on loopback.
Each figure is the median of three alternating rounds, after a warm-up. Needs go, redis-server and redis-py.

    tests/benchmarks/cache_hits.py build/release/vigil/c/libvigil-c.so
"""

import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

import redis

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "install"))
import go_programs  # pylint: disable=wrong-import-position
import programs  # pylint: disable=wrong-import-position

vigil = programs.import_vigil()
VALUE = b"v" * 100


def microseconds(get):
    begun, calls = time.perf_counter(), 0
    while (spent := time.perf_counter() - begun) < 0.5:
        for _ in range(100):
            assert get() == VALUE
        calls += 100
    return spent * 1e6 / calls


def report(language, rounds):
    ours, peers = map(statistics.median, zip(*rounds[1:]))
    print(f"{language}: Vigil {ours:.2f} µs, Redis {peers:.1f} µs, ratio {peers / ours:.1f}")


def measure(folder, address, own_address):
    peer = redis.Redis.from_url("redis://" + address)
    peer.set("key", VALUE)
    options = {"group": "g", "peers": own_address, "secret": "s" * 32}
    with vigil.Node(**options) as node:
        node.wait_until_ready()
        cache = vigil.Cache(node, "c")
        calls = lambda: cache.get("key", lambda: VALUE), lambda: peer.get("key")
        report("Python", [list(map(microseconds, calls)) for _ in range(4)])
    go_programs.run_go(folder, ["build", "-o", "hits"], "tests/benchmarks/cache_hits.go")
    lines = "".join(f"{name} {value}\n" for name, value in options.items())
    output = subprocess.check_output([folder / "hits", lines, address], text=True)
    report("Go", [list(map(float, line.split())) for line in output.splitlines()])


def main():
    address, own_address = programs.free_addresses(2)
    command = ["redis-server", "--bind", "127.0.0.1", "--port", address.split(":")[1], "--save", ""]
    with (tempfile.TemporaryDirectory() as folder,
          subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as server):
        try:
            next(line for line in server.stdout if "ready to accept" in line.lower())
            measure(pathlib.Path(folder), address, own_address)
        finally:
            server.terminate()


if __name__ == "__main__":
    main()
