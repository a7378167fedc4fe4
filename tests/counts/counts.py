#!/usr/bin/env python3
"""Counts what each common operation costs, and fails above the bounds of bounds.txt.

    counts.py PROGRAM BUILD-TYPE [--lower] [--keep DIR] [ROW...]

It counts instructions, allocations and locked instructions with callgrind, so the load of the
machine hardly matters. Only the thread that does the operation counts, since the others work
by the clock. See LEFT_OUT for what else does not.
"""
import argparse
import math
import os
import pathlib
import re
import subprocess
import sys
import tempfile

BOUNDS = pathlib.Path(__file__).with_name("bounds.txt")
FIGURES = ("instructions", "allocations", "locked")
# Writing the log to RocksDB; and the heap for pages that find no slab, which chance decides.
LEFT_OUT = ("*::PersistLog()", "*::Reclaimer::Allocate(*)", "*::Reclaimer::Free(*)")
# Or each byte of a long memcpy would count as an instruction.
NO_REP_PREFIX = ":".join(f"glibc.cpu.x86_rep_{op}_threshold=0x7fffffff" for op in ("movsb", "stosb"))


def totals(profile):
    instructions, locked = re.search(r"^totals: (\d+) ?(\d*)", profile, re.M).groups()
    allocations = re.findall(r"^cfn=(?:[mc]alloc|realloc|aligned_alloc)\ncalls=(\d+)", profile, re.M)
    return int(instructions), sum(map(int, allocations)), int(locked or 0)


def measure(program, rows, keep):
    """Returns the figures of one call, by row."""
    counts = {}
    with tempfile.TemporaryDirectory() as folder:
        run = subprocess.run(
            ["valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no", "--collect-bus=yes",
             *(f"--toggle-collect={name}" for name in LEFT_OUT), "--collect-atstart=yes", "--compress-strings=no",
             "--separate-threads=yes", f"--callgrind-out-file={folder}/out", program, *rows],
            env={**os.environ, "GLIBC_TUNABLES": NO_REP_PREFIX}, stderr=subprocess.PIPE, text=True)
        if run.returncode != 0:
            sys.exit(f"{run.stderr}{program} has ended with {run.returncode}")
        for path in sorted(pathlib.Path(folder).glob("out.*-*"), key=os.path.getmtime):
            profile = path.read_text()
            row, calls = re.search(r"^desc: Trigger: dump (\w+):(\d+)", profile, re.M).groups()
            if "Session::Run(" in profile if row.startswith("port_") else path.name.endswith("-01"):
                counts[row] = [total / int(calls) for total in totals(profile)]
                if keep:
                    (keep / row).write_text(profile)
    return counts


def bounds_for(counts):
    """5 % more, and a little for what happens now and then."""
    instructions, allocations, locked = counts
    return [math.ceil(instructions * 0.105) * 10, round(allocations * 1.05 + 0.2, 1), round(locked * 1.05 + 0.2, 1)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("build_type")
    parser.add_argument("rows", nargs="*")
    parser.add_argument("--lower", action="store_true", help="lower the bounds to these results")
    parser.add_argument("--keep", type=pathlib.Path, help="keep the profiles, for callgrind_annotate")
    options = parser.parse_intermixed_args()

    lines = BOUNDS.read_text().splitlines(keepends=True)
    comments = [line for line in lines if line.startswith("#")]
    bounds = {(kind, row): list(map(float, most))
              for kind, row, *most in (line.split() for line in lines if line not in comments)}
    counts = measure(options.program, options.rows, options.keep)
    expected = options.rows or [row for kind, row in bounds if kind == options.build_type]
    failures = [f"{row} was not counted" for row in expected if row not in counts]
    print(f"{'':18}" + "".join(f"{figure:>22}" for figure in FIGURES))
    for row, counted in counts.items():
        key = options.build_type, row
        if options.lower:
            bounds[key] = list(map(min, bounds_for(counted), bounds.get(key, [math.inf] * 3)))
        most = bounds.get(key, [0] * 3)
        print(f"{row:18}" + "".join(f"{n:12.1f} <= {m:<6g}" for n, m in zip(counted, most)))
        failures += [f"{row}: too many {what}" for what, n, m in zip(FIGURES, counted, most) if n > m]
    if options.lower:
        BOUNDS.write_text("".join(comments) + "".join(
            f"{kind:9}{row:18}" + "".join(f"{m:8g}" for m in most) + "\n" for (kind, row), most in bounds.items()))
    sys.exit("\n".join(failures) or None)


if __name__ == "__main__":
    main()
