#!/usr/bin/python3
"""The real linters find a fault in each kind of new file, and none in an exempt file."""

import pathlib
import shutil
import tempfile
import unittest

import lint

BAD_CPP = "inline bool Same(int a) { return a == a; }\n"
BAD_TYPE = "count: int = ''\n"
# Each of these has a fault that must not be reported.
EXEMPT = {"vigil/old.h": BAD_CPP, "vigil/old.cc": BAD_CPP, "docs/old.py": "import os\n" + BAD_TYPE}
CLEAN = {
    "vigil/user.cc": '#include "vigil/old.h"\n',
    "vigil/user.h": '#include "vigil/old.h"\n',
    "vigil/with_source.cc": '#include "vigil/with_source.h"\n',
    "docs/user.py": "import old\nprint(old.count)\n",
    "tests/untyped_test.py": "def untyped(a): return a\n" + BAD_TYPE,
    "tests/testdata/bad.h": BAD_CPP,
}
# (file, text, a part of the report)
SEEDED = [
    ("vigil/new.cc", BAD_CPP, "misc-redundant-expression"),
    ("vigil/included_nowhere.h", BAD_CPP, "misc-redundant-expression"),
    ("vigil/with_source.h", BAD_CPP, "misc-redundant-expression"),
    ("tests/vigil/new_test.cc", BAD_CPP, "misc-redundant-expression"),
    ("tests/support/new.h", BAD_CPP, "misc-redundant-expression"),
    ("vigil/not_alone.cc", "Unknown unknown;\n", "unknown type name"),
    ("tests/new_test.py", "import os\n", "imported but unused"),
    ("docs/script", "#!/usr/bin/env python3\nimport os\n", "imported but unused"),
    ("examples/wrong.py", BAD_TYPE, "Incompatible types"),
    ("examples/untyped.py", "def untyped(a): return a\n", "missing a type annotation"),
]


class LintTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(lint.ROOT / ".clang-tidy", self.root)
        for path, text in {**EXEMPT, **CLEAN, lint.EXEMPT_FILE: "\n".join(EXEMPT)}.items():
            self.write(path, text)

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")

    def test_the_faults_of_new_files_are_found_and_no_others(self) -> None:
        for path, text, _ in SEEDED:
            self.write(path, text)
        flags = {"build/lint/tests/tidy/alone/vigil_vigil_h.cc": [f"-I{self.root}", "-std=c++20"]}
        faults = lint.check(self.root, lint.new_files(self.root), flags)
        for path, _, report in SEEDED:
            self.assertRegex("\n".join(faults), f"{path}:.*{report}")
        self.assertEqual(len(faults), len(SEEDED), "\n".join(faults))

    def test_an_exemption_without_a_file_is_stale(self) -> None:
        self.assertEqual(lint.stale_exemptions(self.root), [])
        (self.root / "vigil/old.cc").unlink()
        [stale] = lint.stale_exemptions(self.root)
        self.assertIn("vigil/old.cc", stale)

    def test_a_missing_list_is_an_error(self) -> None:
        (self.root / lint.EXEMPT_FILE).unlink()
        self.assertRaises(FileNotFoundError, lint.new_files, self.root)


if __name__ == "__main__":
    unittest.main()
