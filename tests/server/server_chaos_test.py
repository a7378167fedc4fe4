"""The chaos run of vigil-server: three servers and three sentinels, with faults during recoveries.

Each round provokes a recovery, and injects more faults while it is in progress. Then all faults end.
The group must heal without an operator, and must have kept its data (server_chaos/checker.py).
The last line, the only one on stdout, is JSON.
"""

import argparse
import json
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import time

from server_fixture import CLONE_NEWNS, PROGRAM, SKIPPED, enter_sandbox
from server_chaos.checker import Checker
from server_chaos.faults import SECOND_FAULTS, Faults
from server_chaos.group import HOSTS, PADDING_MIB, Group, Variant, Violation, say
from server_chaos.network import Network, run

LONG_RUN_SECONDS = 120  # such a run fails unless a fault has hit each kind of recovery
CHANCES = 5  # for each recovery that must be hit, after the time is over
LOG_LINES = 40


def parse_arguments():
    parser = argparse.ArgumentParser(prog="tests/cluster/run", description=__doc__)
    parser.add_argument("--server", required=True, choices=["memory", "quorum", "quorum-durable"],
                        help="the servers' write-ack; memory means the available mode")
    parser.add_argument("--no-disks", action="store_true", help="the servers store nothing")
    parser.add_argument("--seconds", type=int, default=60, help="no round begins after this time")
    parser.add_argument("--seed", type=int, default=0, help="determines the faults, but not their "
                        "timing; with an even seed the servers have a memory limit; 0: random")
    parser.add_argument("--recoveries", type=lambda text: text.split(","), metavar="NAME,...",
                        help="only these, and each must be hit")
    parser.add_argument("--second-fault", choices=SECOND_FAULTS,
                        help="hits each recovery with this fault, where the promises allow it")
    parser.add_argument("--dir", type=pathlib.Path, help="keeps the logs in this folder")
    arguments = parser.parse_args()
    if arguments.no_disks and arguments.server == "quorum-durable":
        parser.error("quorum-durable needs disks")
    arguments.seed = arguments.seed or random.randrange(1, 1 << 32)
    return arguments


def make_network():
    """Exits if this machine allows no namespaces, or lacks the tools."""
    try:
        if not enter_sandbox(CLONE_NEWNS):
            raise OSError("this machine allows no namespaces")
        run("mount", "--make-rprivate", "/")
        return Network(HOSTS)
    except (OSError, subprocess.CalledProcessError) as error:
        say(f"skipped, because the run needs namespaces, ip, nft and tc: {error}")
        sys.exit(SKIPPED)


def schedule(faults, arguments):
    """Yields the recoveries in random order, again and again, and then those that are still owed."""
    kinds = arguments.recoveries or sorted(faults.recoveries())
    end, left = time.monotonic() + arguments.seconds, []
    while time.monotonic() < end:
        left = left or faults.dice.sample(kinds, len(kinds))
        yield left.pop()
    if not arguments.recoveries and arguments.seconds < LONG_RUN_SECONDS:
        return
    for kind in kinds:
        for _ in range(CHANCES):
            if not faults.hits[kind]:
                yield kind
        if not faults.hits[kind]:
            raise Violation(f"no fault has hit the recovery {kind}")


def play(group, faults, checker, arguments):
    group.heal()
    group.pad(group.await_("whole group", group.master_of_whole), PADDING_MIB)
    with checker.writing():
        checker.await_service()
    checker.check()
    for recovery in schedule(faults, arguments):
        with checker.writing():
            faults.inject(recovery, arguments.second_fault)
            group.heal()
            checker.await_service()
        checker.check()
        say(f"checked: {checker.counts}")
    group.terminate()


def main():
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the files are removed
    variant = Variant(arguments.server, not arguments.no_disks, arguments.seed % 2 == 0)
    say(f"seed {arguments.seed}, {variant}")
    wrong = None
    with Group(PROGRAM, make_network(), variant) as group:
        faults, checker = Faults(group, random.Random(arguments.seed)), Checker(group)
        if unknown := set(arguments.recoveries or []) - set(faults.recoveries()):
            sys.exit(f"--recoveries: {min(unknown)} is not one of {', '.join(faults.recoveries())}")
        try:
            play(group, faults, checker, arguments)
        # A RuntimeError says that a process has ended by itself, or has not ended well.
        except (Violation, TimeoutError, RuntimeError) as error:
            wrong = str(error)
            for log in sorted(group.root.glob("*/*.log")):
                lines = log.read_text(errors="replace").splitlines()[-LOG_LINES:]
                print(f"-- {log.relative_to(group.root)}, last lines", *lines, sep="\n", file=sys.stderr)
            say(f"WRONG {wrong}{group.describe()}")
            say(f"again: tests/cluster/run {' '.join(sys.argv[1:])} --seed {arguments.seed}")
        finally:
            if arguments.dir:
                shutil.copytree(group.root, arguments.dir, ignore=shutil.ignore_patterns("disk"),
                                dirs_exist_ok=True)
    print(json.dumps({**checker.counts, "hits": faults.hits, "second_faults": faults.second_faults,
                      "wrong": wrong, **vars(variant), "seed": arguments.seed}))
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
