#!/usr/bin/env python3
"""Prints the table of costs in tests/benchmarks/README.md. Run it on an idle machine.

    measure.py WEB_SERVICE
"""

import concurrent.futures
import itertools
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

from fleet import SANDBOX, Fleet

SECONDS = 10
INVALIDATIONS_PER_SECOND = 50
LOADS_PER_SECOND = 200


def cpu_seconds(replica):
    fields = pathlib.Path(f"/proc/{replica.process.pid}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def resident_mib(replica):
    return int(re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{replica.process.pid}/status").read_text())[1]) / 1024


def cpu_percent_during(work, replica):
    began, used = time.monotonic(), cpu_seconds(replica)
    work()
    return 100 * (cpu_seconds(replica) - used) / (time.monotonic() - began)


def measure(fleet):
    master, times = fleet.master(), []
    others = [each for each in fleet.replicas if each is not master]

    def invalidate():
        began = time.monotonic()
        for i in range(SECONDS * INVALIDATIONS_PER_SECOND):
            time.sleep(max(0, began + i / INVALIDATIONS_PER_SECOND - time.monotonic()))
            body, headers = others[i % len(others)].request("POST", f"/product/p{i}")
            assert body == "OK", body
            times.append(float(headers["Server-Timing"].split("=")[1]))

    time.sleep(SECONDS / 2)  # The autopilot is still giving out votes.
    idle = cpu_percent_during(lambda: time.sleep(SECONDS), master)
    busy = cpu_percent_during(invalidate, master)
    assert fleet.master() is master and master.metric("replica_in_sync") == len(others), "the machine is too busy"
    return (f"| {len(fleet.replicas)} | {idle:.1f} % | {busy:.1f} % | {statistics.median(times):.1f} ms | "
            f"{statistics.quantiles(times, n=100)[-1]:.1f} ms | {resident_mib(master):.0f} MiB | "
            f"{statistics.median(map(resident_mib, others)):.0f} MiB |")


def measure_under_load(fleet):
    """Like measure(), while the replicas load new values."""
    with concurrent.futures.ThreadPoolExecutor() as beside:
        row, began = beside.submit(measure, fleet), time.monotonic()
        for i in itertools.takewhile(lambda _: not row.done(), itertools.count()):
            time.sleep(max(0, began + i / LOADS_PER_SECOND - time.monotonic()))
            fleet.replicas[i % len(fleet.replicas)].get(f"new{i}")
        rate = i / (time.monotonic() - began)
        return row.result().replace(" |", f", with {rate:.0f} loads a second |", 1)


def main():
    if os.getpid() != 1:
        with tempfile.TemporaryDirectory() as directory:
            return subprocess.run([*SANDBOX, sys.executable, "-B", *sys.argv, directory], check=False).returncode
    fleet, rows = Fleet(*sys.argv[1:]), []
    fleet.is_large = True
    for count in 3, 12, 30:
        while len(fleet.replicas) < count:
            fleet.scale(min(count, len(fleet.replicas) + 5))
        rows.append(measure(fleet))
        if count == 12:
            rows.append(measure_under_load(fleet))
    print(f"| Replicas | Master's CPU, idle | At {INVALIDATIONS_PER_SECOND} invalidations a second | Invalidation, median "
          "| 99th percentile | Master's memory | A replica's memory |", "|---" * 7 + "|", *rows, sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
