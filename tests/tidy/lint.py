#!/usr/bin/python3
"""Runs clang-tidy on each C++ file, pyflakes on each Python file, and mypy on each Python file
that is not below tests/. The files that lint_exempt.txt lists are left out.

    lint.py           all files that are not exempt
    lint.py FILE...   only these files, even if they are exempt

The list names the exempt files and not the checked ones, so a new file cannot be forgotten.
Prints what the linters find, and exits with 1 if they find anything or cannot run.
"""

import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys

import tidy

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXEMPT_FILE = "tests/tidy/lint_exempt.txt"
CPP = (".cc", ".h")

Flags = dict[str, list[str]]  # The compiler's options, by the path of a source file from the root.


def sources(root: pathlib.Path) -> set[str]:
    """The C++ files, the Python modules and the Python scripts."""
    return {path for path, source in tidy.Tree(root).sources.items() if "/testdata/" not in path
            and (path.endswith((*CPP, ".py")) or re.match(r"#!.*python", source.text))}


def read_exempt(root: pathlib.Path) -> set[str]:
    lines = (root / EXEMPT_FILE).read_text(encoding="utf-8").splitlines()
    return {line for line in lines if line and not line.startswith("#")}


def configure(root: pathlib.Path) -> Flags:
    """Makes a tree in which each file has a command of its own, and generates the headers."""
    tree = root / "build/lint"
    subprocess.run(["cmake", "--preset", "lint", "--log-level=WARNING"], cwd=root, check=True,
                   stdout=subprocess.DEVNULL)
    targets = subprocess.check_output(["ninja", "-C", tree, "-t", "targets", "all"], text=True)
    generated = re.findall(r"(?m)^([^/].*\.(?:h|inc)): CUSTOM_COMMAND$", targets)
    subprocess.run(["ninja", "-C", tree, *generated], check=True)
    flags: Flags = {}
    for entry in json.loads((tree / "compile_commands.json").read_text(encoding="utf-8")):
        words = shlex.split(entry["command"])
        path = os.path.relpath(os.path.realpath(entry["file"]), root)
        flags.setdefault(path, words[1:words.index("-o")])
    return flags


def flags_of(path: str, flags: Flags) -> list[str]:
    """A header takes the options of its source file. A file that no target compiles takes those
    with which the target files_alone compiles any file."""
    if own := flags.get(re.sub(r"\.h$", ".cc", path)):
        return own
    alone = {os.path.basename(each): flags[each] for each in flags if "/tidy/alone/" in each}
    return alone.get(re.sub(r"\W", "_", path) + ".cc") or alone["vigil_vigil_h.cc"]


def commands(root: pathlib.Path, paths: list[str], flags: Flags) -> list[list[str]]:
    # Some faults of a template show only where it is instantiated. So each run reports about all
    # the headers among `paths`, but about no other header.
    headers = "|".join(re.escape(path) for path in paths if path.endswith(".h"))
    found = []
    for path in paths:
        if path.endswith(".h") and path[:-2] + ".cc" in paths:
            continue  # Its source file includes it first, and that run reports about it.
        if path.endswith(CPP):
            language = "c++-header" if path.endswith(".h") else "c++"
            # -w, because the compiler's own warnings are the concern of the builds.
            found.append(["clang-tidy", "--quiet", f"--header-filter=(^|/)({headers or '/'})$",
                          f"--extra-arg-before=-x{language}", str(root / path), "--",
                          *flags_of(path, flags), "-w"])
            continue
        found.append([sys.executable, "-m", "pyflakes", path])
        if not path.startswith("tests/"):
            found.append(["env", "MYPYPATH=vigil/python", sys.executable, "-m", "mypy",
                          "--cache-dir=/dev/null", "--disallow-untyped-defs", "--no-site-packages",
                          "--follow-imports=silent", "--disable-error-code=import", path])
    return found


def check(root: pathlib.Path, paths: list[str], flags: Flags) -> list[str]:
    """Returns the output of each linter that has failed."""
    def run(command: list[str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, cwd=root, check=False, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)

    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as threads:
        return [result.stdout or f"{shlex.join(result.args)}: exit status {result.returncode}"
                for result in threads.map(run, commands(root, paths, flags)) if result.returncode]


def stale_exemptions(root: pathlib.Path) -> list[str]:
    """Such a line would exempt the next file of that name."""
    return [f"{EXEMPT_FILE}: there is no {path}; delete or change its line"
            for path in sorted(read_exempt(root)) if not (root / path).exists()]


def new_files(root: pathlib.Path) -> list[str]:
    return sorted(sources(root) - read_exempt(root))


def main(arguments: list[str]) -> int:
    paths = [str(pathlib.Path(each).resolve().relative_to(ROOT)) for each in arguments]
    paths = paths or new_files(ROOT)
    flags = configure(ROOT) if any(path.endswith(CPP) for path in paths) else {}
    faults = stale_exemptions(ROOT) + check(ROOT, paths, flags)
    print(*faults, f"{len(paths)} files checked, {len(faults)} failures", sep="\n")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
