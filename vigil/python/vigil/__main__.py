"""`python -m vigil` runs the program vigil-host that belongs to this package."""

from __future__ import annotations

import os
import sys

from ._library import host_program


def main() -> None:
    program = host_program()
    os.execv(program, [program, *sys.argv[1:]])


if __name__ == "__main__":
    main()
