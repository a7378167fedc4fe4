#!/usr/bin/python3
"""The processor time of Django's cache calls: vigil.django.Cache against RedisCache with a Redis on a Unix socket.
Each time is the sum of the worker's and all servers'. No server has a disk, and Redis has no replica.
Needs Django 4 or later.

    VIGIL_LIBRARY=build/release/vigil/c/libvigil-c.so tests/benchmarks/django_cache.py [REDIS_SERVER]
"""

import contextlib
import os
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT / "vigil/python"), str(ROOT / "tests/install")]

import programs  # pylint: disable=wrong-import-position
import vigil.django  # pylint: disable=wrong-import-position
from django.core.cache.backends.redis import RedisCache  # pylint: disable=wrong-import-position

PAGE = os.urandom(20_000)
COPY_BYTES = 16 << 20
PAGES = 2000  # They take more than twice COPY_BYTES.
BATCH = {f"small{number}": "v" * 100 for number in range(50)}


def hot_hit(cache):
    for _ in range(5000):
        cache.get("small0")


def page_mix(cache):
    """85 % of the requests find their page. The others miss, and set it."""
    choices = random.Random(1)
    for request in range(5000):
        key = f"page{choices.randrange(PAGES)}" if choices.random() < 0.85 else f"new{request}"
        if cache.get(key) is None:
            cache.set(key, PAGE)


def set_many(cache):
    for _ in range(200):
        cache.set_many(BATCH)


def processor_seconds(workload, cache, servers):
    def used():
        threads = [each for server in servers for each in pathlib.Path(f"/proc/{server}/task").glob("*/schedstat")]
        return time.process_time() + sum(int(each.read_text().split()[0]) for each in threads) / 1e9

    cache.clear()
    cache.set_many({**BATCH, **{f"page{number}": PAGE for number in range(PAGES)}})
    before = used()
    workload(cache)
    return used() - before


def compare(folder, names, peer, server):
    group = {"group": "g", "members": dict(zip(names, programs.free_addresses(len(names)))), "host_timeout": 60}
    with contextlib.ExitStack() as cleanup:
        options = [{**group, "node_id": name, "socket_dir": f"{folder}/{name}"} for name in names]
        caches = [vigil.django.Cache("", {"OPTIONS": each}) for each in options]
        for name, cache in zip(names, caches):
            cleanup.callback(vigil.stop_host, f"{folder}/{name}")
            cleanup.enter_context(cache.node)
        for cache in caches:
            cache.node.wait_until_ready()
        hosts = [cache.node.redis().info()["process_id"] for cache in caches]
        ours = min(caches, key=lambda cache: cache.node.redis().role()[0] == b"master")  # a replica, if there is one
        with_copy = vigil.django.Cache("", {"OPTIONS": {**options[caches.index(ours)], "local_cache_bytes": COPY_BYTES}})
        cleanup.enter_context(with_copy.node)
        for workload in hot_hit, page_mix, set_many:
            rounds = [[processor_seconds(workload, *each) for each in ((ours, hosts), (with_copy, hosts), (peer, [server]))]
                      for _ in range(3)]
            default, copied, saving = (statistics.median(each[a] / each[b] for each in rounds)
                                       for a, b in ((0, 2), (1, 2), (0, 1)))
            print(f"django_{workload.__name__}, group of {len(names)}: {default:.2f} of RedisCache's processor time; "
                  f"with a local copy {copied:.2f}, which is 1 in {saving:.1f}")


def main(program="redis-server"):
    with (tempfile.TemporaryDirectory() as folder,
          subprocess.Popen([program, "--port", "0", "--save", "", "--unixsocket", folder + "/redis"],
                           stdout=subprocess.PIPE, text=True) as server):
        try:
            next(line for line in server.stdout if "ready to accept" in line.lower())
            peer = RedisCache(f"unix://{folder}/redis", {})
            for names in "a", "bcd":
                compare(folder, names, peer, server.pid)
        finally:
            server.kill()


if __name__ == "__main__":
    main(*sys.argv[1:])
