"""libvigil-c, as C programs use it.

    c_test.py LIBRARY
"""

import pathlib
import re
import subprocess
import sys
import unittest

import programs

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIBRARY = pathlib.Path(sys.argv[1])


class C(programs.ProgramTest):
    def test_the_example_is_c99_and_runs(self):
        hello = self.directory / "hello"
        subprocess.run(["cc", "-std=c99", "-pedantic", "-Wall", "-Wextra", "-Werror", "-I", ROOT,
                        ROOT / "examples/hello.c", LIBRARY, f"-Wl,-rpath,{LIBRARY.parent}",
                        "-o", hello], check=True)
        self.assertEqual(self.finish(self.start(hello)), "hello, world\n")

    def test_the_library_exports_the_header_and_nothing_else(self):
        declared = re.findall(r"^\S.* (vigil_\w+)\(", (ROOT / "vigil/c.h").read_text(), re.M)
        symbols = subprocess.check_output(
            ["nm", "--dynamic", "--defined-only", "--demangle", "--just-symbols", LIBRARY], text=True)
        # The exception: engine/rocksdb/files/timer_at_exit.cc.
        self.assertCountEqual(set(symbols.splitlines()) - {"rocksdb::Timer::~Timer()"}, declared)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
