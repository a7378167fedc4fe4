"""Extracts the C++ blocks of README.md and docs/.

The block with a main() is README's program. Every other block becomes the body of a
function; consumer/application.h declares what it may call.
"""

import pathlib
import re

import programs

ROOT = pathlib.Path(__file__).resolve().parents[2]

FRAGMENT = """
absl::Status Fragment{number}([[maybe_unused]] vigil::Node& node,
                              [[maybe_unused]] vigil::Options& options) {{
  {{  // In this scope, a block may declare its own node or options.
{code}
  }}
  return absl::OkStatus();
}}
"""


def cpp_blocks():
    """Each begins with #line, so that the compiler's errors point into the document."""
    for document in [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]:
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
