#!/usr/bin/env python3
"""Prints what a program that is linked to libvigil depends on: the functions that the library
exports, and the order of the virtual methods of the API.

    abi.py LIBRARY > tests/install/abi.txt

LIBRARY is libvigil.so or libvigil.a. A test fails if a line of abi.txt is gone, or if the virtual
methods differ. So a new command, which only adds a function, breaks no program. Write the file
anew only for a release that may break them.
"""

import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
FROZEN = pathlib.Path(__file__).with_name("abi.txt")
HEADERS = [*ROOT.glob("vigil/*.h"), *ROOT.glob("vigil/types/*.h"), *ROOT.glob("vigil/redis/*.h"),
           *ROOT.glob("vigil/recipes/*.h")]
# The same names with any version of Abseil and of the tools, and shorter.
SPELLINGS = [
    (r"\[abi:\w+\]|__cxx11::|vigil::", ""),
    (r"absl::(debian\d+|lts_\d+)::", "absl::"),
    (r" (?=>)", ""),
    (r"std::basic_string_view<char, std::char_traits<char>>", "string_view"),
    (r"std::basic_string<char, std::char_traits<char>, std::allocator<char>>", "string"),
]


def code_of(path):
    return re.sub("//.*", "", path.read_text())


def functions(library):
    """Without inline functions, of which a program has its own copies, and without what only the
    Redis port calls."""
    api = set(re.findall(r"\w+", "".join(map(code_of, HEADERS))))
    table = subprocess.run(["readelf", "--symbols", "--wide", "--demangle", library],
                           stdout=subprocess.PIPE, text=True, check=True).stdout
    for binding, name in re.findall(r" FUNC +(GLOBAL|WEAK) +DEFAULT +\d+ (vigil::.*)", table):
        for pattern, spelling in SPELLINGS:
            name = re.sub(pattern, spelling, name)
        of_a_handle = re.match(r"(\w+Handle)<\w+>::(?!\1|~)", name)
        words = set(re.findall(r"\w+", name.partition("(")[0]))
        if (binding == "GLOBAL" or of_a_handle) and words <= api and "testing" not in words:
            yield name


def virtual_methods():
    for path in sorted(HEADERS):
        for name, body in re.findall(r"^class (\w+)[^;{]*\{(.*?)^\};", code_of(path), re.M | re.S):
            methods = re.findall(r"\bvirtual\b[^(]*?(~?\w+)\(", body)
            if methods:
                yield f"virtual in {name}: {' '.join(methods)}"


def describe(library):
    return [*virtual_methods(), *sorted(set(functions(library)))]


if __name__ == "__main__":
    print("\n".join(describe(sys.argv[1])))
