"""The Go example.

    go_test.py LIBRARY
"""

import os
import pathlib
import subprocess
import sys
import unittest

import programs

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIBRARY = pathlib.Path(sys.argv[1])


class Go(programs.ProgramTest):
    def test_the_example_keeps_its_last_write(self):
        subprocess.run(["go", "build", "-o", "count", ROOT / "examples/visits.go"], cwd=self.directory, check=True,
                       env=dict(os.environ, GOCACHE=str(self.directory / "cache"), CGO_CFLAGS=f"-I{ROOT}",
                                CGO_LDFLAGS=f"-L{LIBRARY.parent} -Wl,-rpath,{LIBRARY.parent} -lvigil-c"))
        self.assertEqual([self.finish(self.start("./count")) for _ in range(2)], ["visit 1\n", "visit 2\n"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
