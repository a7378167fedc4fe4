#!/usr/bin/python3
"""A get from Python: vigil/python/vigil.py against redis-py and a Redis on loopback.

    VIGIL_LIBRARY=build/release/vigil/c/libvigil-c.so tests/benchmarks/python_get.py [REDIS_SERVER]
"""

import pathlib
import statistics
import subprocess
import sys
import timeit

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT / "vigil/python"), str(ROOT / "tests/install")]

import programs  # pylint: disable=wrong-import-position
import redis  # pylint: disable=wrong-import-position
import vigil  # pylint: disable=wrong-import-position


def microseconds(store, calls):
    store.set("key", "v" * 100)
    return timeit.timeit(lambda: store.get("key"), number=calls) / calls * 1e6


def main(program="redis-server"):
    host, port = programs.free_addresses(1)[0].split(":")
    with subprocess.Popen([program, "--bind", host, "--port", port, "--save", ""],
                          stdout=subprocess.PIPE, text=True) as server, vigil.Node() as node:
        try:
            next(line for line in server.stdout if "Ready to accept" in line)
            rounds = [(microseconds(node, 200_000), microseconds(redis.Redis(host, port), 20_000))
                      for _ in range(3)]
        finally:
            server.kill()
    ours, peer = map(statistics.median, zip(*rounds))
    print(f"python_get: {ours:.1f} us against {peer:.1f} us: {peer / ours:.1f} times (target: 10)")


if __name__ == "__main__":
    main(*sys.argv[1:])
