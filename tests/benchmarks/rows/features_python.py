"""The rows of the suite "features" for Python: a node in this process, and one in a host process. The peer is
redis-py with a Redis on a Unix socket. Prints a line "ROW OURS PEER" for each row, in thousands of calls a second.

    features_python.py REDIS_SERVER DIRECTORY SECONDS
"""

import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "vigil/python"))

import redis
import vigil

VALUE = b"v" * 100


def rate(call, seconds):
    calls, began = 0, time.perf_counter()
    while (elapsed := time.perf_counter() - began) < seconds:
        for _ in range(20):
            call()
        calls += 20
    return calls / elapsed / 1e3


def compare(interface, node, peer, seconds):
    cache, port = vigil.Cache(node, "cache"), node.redis()
    calls = {"set": (lambda: node.set("key", VALUE), lambda: peer.set("key", VALUE)),
             "get": (lambda: node.get("key"), lambda: peer.get("key")),
             "hash_set": (lambda: port.hset("hash", "field", VALUE), lambda: peer.hset("hash", "field", VALUE)),
             "cache_hit": (lambda: cache.get("key", lambda: VALUE), lambda: peer.get("key"))}
    for feature, both in calls.items():
        _, *rounds = [[rate(call, seconds) for call in both] for _ in range(4)]
        print(f"{feature}.{interface}", *map(statistics.median, zip(*rounds)), flush=True)


def main(program, parent, seconds):
    with (tempfile.TemporaryDirectory(dir=parent) as folder,
          subprocess.Popen([program, "--port", "0", "--unixsocket", "redis", "--dir", folder, "--save", ""],
                           stdout=subprocess.PIPE, text=True) as server):
        try:
            next(line for line in server.stdout if "ready to accept" in line.lower())
            peer = redis.Redis(unix_socket_path=folder + "/redis")
            with vigil.Node(data_dir=folder + "/own", default_ack="memory") as node:
                compare("python", node, peer, float(seconds))
            with vigil.Node(data_dir=folder + "/shared", default_ack="memory", shared=True) as node:
                compare("python_shared", node, peer, float(seconds))
            vigil.stop_host(folder + "/shared")
        finally:
            server.kill()


if __name__ == "__main__":
    main(*sys.argv[1:])
