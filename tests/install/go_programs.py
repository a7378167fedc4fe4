"""Builds Go programs on the example's binding, with the library that the first argument names."""

import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def run_go(folder, command, source):
    """Go takes the files of a program from one folder, so they are copied to `folder`."""
    library = pathlib.Path(sys.argv[1]).resolve().parent
    files = [shutil.copy(ROOT / each, folder) for each in ("examples/go_service/cache.go", source)]
    subprocess.run(["go", *command, *files], cwd=folder, check=True,
                   env={"GOCACHE": str(folder / "cache"), **os.environ, "CGO_ENABLED": "1", "CGO_CFLAGS": f"-O2 -I{ROOT}",
                        "CGO_LDFLAGS": f"-L{library} -Wl,-rpath,{library} -lvigil-c"})
