"""Installs the library, and builds every C++ block of README.md and docs/ against it.

    consumer_test.py CMAKE COMPILER BUILD_DIRECTORY

The block with a main() is README's program, and is also run. Every other block is
compiled as the body of a function; consumer/application.h declares what it may call.
"""

import pathlib
import re
import subprocess
import sys
import unittest

import programs

CMAKE, COMPILER, BUILD = sys.argv[1:]
HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent

FRAGMENT = """
absl::Status Fragment{number}([[maybe_unused]] vigil::Node& node,
                              [[maybe_unused]] vigil::Options& options) {{
{code}
  return absl::OkStatus();
}}
"""


def cpp_blocks():
    """Each begins with #line, so that the compiler's errors point into the document."""
    for document in [ROOT / "README.md", *sorted(ROOT.glob("docs/*.md"))]:
        text = document.read_text(encoding="utf-8")
        for block in re.finditer(r"^ *```(?:cpp|c\+\+)\n(.*?)^ *```$", text, re.M | re.S):
            line = text.count("\n", 0, block.start(1)) + 1
            yield f'#line {line} "{document}"\n{block[1]}'


def extract_sources(directory):
    blocks = list(cpp_blocks())
    [program] = [code for code in blocks if "int main(" in code]
    for port, address in zip((7001, 7002, 7003), programs.free_addresses(3)):
        program = program.replace(f"127.0.0.1:{port}", address)
    fragments = [FRAGMENT.format(number=number, code=code)
                 for number, code in enumerate(blocks) if "int main(" not in code]
    assert fragments, "docs/ has no C++ blocks"
    directory.mkdir()
    (directory / "shop.cc").write_text(program)
    (directory / "fragments.cc").write_text('#include "application.h"\n' + "".join(fragments))


def cmake(*arguments):
    subprocess.run([CMAKE, *arguments], check=True)


class Consumer(programs.ProgramTest):
    def test_the_documents_compile_and_the_program_of_the_readme_runs(self):
        prefix, build = self.directory / "prefix", self.directory / "build"
        cmake("--install", BUILD, "--prefix", prefix)
        include = prefix / "include"
        self.assertCountEqual(
            [path.relative_to(include) for path in include.rglob("*") if path.is_file()],
            [path.relative_to(ROOT) for path in ROOT.glob("vigil/*.h")])

        extract_sources(build)
        cmake("-S", HERE / "consumer", "-B", build, "-G", "Ninja",
              f"-DCMAKE_PREFIX_PATH={prefix}", f"-DCMAKE_CXX_COMPILER={COMPILER}")
        cmake("--build", build)

        shops = [self.start(build / "shop", name) for name in "abc"]
        cart = ""
        for shop, item in zip(shops, ["tea", "milk", "bread"]):
            print(item, file=shop.stdin)
            cart += item + ";"
            self.assertEqual(shop.stdout.readline(), cart + "\n")
        for shop in shops:
            self.assertEqual(self.finish(shop), "")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
