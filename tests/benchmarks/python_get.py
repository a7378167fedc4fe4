#!/usr/bin/python3
"""A get from Python: an embedded node against redis-py and a Redis on loopback; a shared node against
redis-py and a Redis on a Unix socket; and a hot hit of vigil.Cache against that, and against diskcache.

    VIGIL_LIBRARY=build/release/vigil/c/libvigil-c.so tests/benchmarks/python_get.py [REDIS_SERVER]
"""

import pathlib
import statistics
import subprocess
import sys
import tempfile
import timeit

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT / "vigil/python"), str(ROOT / "tests/install")]

import diskcache  # pylint: disable=wrong-import-position
import programs  # pylint: disable=wrong-import-position
import redis  # pylint: disable=wrong-import-position
import vigil  # pylint: disable=wrong-import-position


def microseconds(store, calls):
    store.set("key", "v" * 100)
    arguments = ["key", str] if isinstance(store, vigil.Cache) else ["key"]
    return timeit.timeit(lambda: store.get(*arguments), number=calls) / calls * 1e6


def compare(name, node, client, calls, target):
    rounds = [(microseconds(node, calls), microseconds(client, 20_000)) for _ in range(3)]
    ours, peer = map(statistics.median, zip(*rounds))
    print(f"{name}: {ours:.1f} us against {peer:.1f} us: {peer / ours:.1f} times (target: {target})")


def main(program="redis-server"):
    host, port = programs.free_addresses(1)[0].split(":")
    with (tempfile.TemporaryDirectory() as folder, vigil.Node(data_dir=folder + "/data") as owner,
          subprocess.Popen([program, "--bind", host, "--port", port, "--save", "", "--unixsocket", folder + "/redis"],
                           stdout=subprocess.PIPE, text=True) as server):
        try:
            next(line for line in server.stdout if "Ready to accept" in line)
            compare("python_get", owner, redis.Redis(host, port), 200_000, 10)
            with vigil.Node(data_dir=folder + "/shared", shared=True) as shared:
                nearby, cache = redis.Redis(unix_socket_path=folder + "/redis"), vigil.Cache(shared, "c")
                compare("python_get_attached", shared, nearby, 20_000, 1)
                compare("python_hot_hit", cache, nearby, 200_000, 8)
                compare("python_hot_hit_diskcache", cache, diskcache.Cache(folder + "/diskcache"), 200_000, 1)
            vigil.stop_host(folder + "/shared")
        finally:
            server.kill()


if __name__ == "__main__":
    main(*sys.argv[1:])
