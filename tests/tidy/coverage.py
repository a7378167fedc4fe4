#!/usr/bin/env python3
"""Reports which lines of the library the tests have run. `tests/run --coverage` calls it.

    coverage.py BUILD_DIRECTORY

Prints the least covered files and the total, and writes a page for each file.
"""

import json
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIBRARY = [ROOT / folder for folder in ("engine", "replication", "sentinel", "vigil")]
FILES_SHOWN = 20


def programs_in(tree):
    return [path for path in tree.rglob("*")
            if path.is_file() and path.stat().st_mode & 0o100 and not path.suffix]


def main(tree):
    profile = tree / "merged.profdata"
    subprocess.run(["llvm-profdata", "merge", "-sparse", "-failure-mode=all", "-o", profile,
                    tree / "profiles"], check=True)
    first, *others = programs_in(tree)
    inputs = [f"-instr-profile={profile}", *(f"-object={path}" for path in others), first, *LIBRARY]
    subprocess.run(["llvm-cov", "show", "-format=html", "-show-instantiations=false",
                    f"-output-dir={tree}/html", *inputs], check=True)
    [report] = json.loads(subprocess.check_output(["llvm-cov", "export", "-summary-only", *inputs]))["data"]

    def show(lines, name):
        print(f"{lines['percent']:5.1f} % of {lines['count']:6} lines  {name}")

    files = [file for file in report["files"] if file["summary"]["lines"]["count"] > 0]
    for file in sorted(files, key=lambda file: file["summary"]["lines"]["percent"])[:FILES_SHOWN]:
        show(file["summary"]["lines"], pathlib.Path(file["filename"]).relative_to(ROOT))
    show(report["totals"]["lines"], f"in all {len(files)} files; see {tree}/html/index.html")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
