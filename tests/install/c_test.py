"""libvigil-c, as C programs use it.

    c_test.py LIBRARY
"""

import ctypes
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

    def test_the_library_exports_its_headers_and_nothing_else(self):
        headers = "".join((ROOT / each).read_text() for each in ("vigil/c.h", "vigil/c/package_calls.h"))
        declared = re.findall(r"^\S.* (vigil_\w+)\(", headers, re.M)
        symbols = subprocess.check_output(
            ["nm", "--dynamic", "--defined-only", "--demangle", "--just-symbols", LIBRARY], text=True)
        # The exception: engine/rocksdb/files/timer_at_exit.cc.
        self.assertCountEqual(set(symbols.splitlines()) - {"rocksdb::Timer::~Timer()"}, declared)

    def test_a_shared_node_refuses_the_calls_of_a_cache_and_says_what_to_do(self):
        library, node, cache, error = ctypes.CDLL(LIBRARY), ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_void_p()
        library.vigil_error_message.restype = ctypes.c_char_p
        lines = f"peers\nshared yes\nsocket_dir {self.directory}/socket".encode()
        self.assertEqual(library.vigil_open(lines, ctypes.byref(node), None), 0)
        self.addCleanup(library.vigil_close, node, None)
        self.assertEqual(library.vigil_cache_open(node, b"c", b"", ctypes.byref(cache), ctypes.byref(error)), 9)
        self.assertIn(b"without `shared yes`", library.vigil_error_message(error))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
