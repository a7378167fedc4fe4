"""Builds libvigil-c, and puts it into the wheel with vigil-host and private copies of what they need.

The wheel therefore runs on Linux systems that have neither gRPC nor RocksDB installed. Their glibc
and libstdc++ must be at least as new as this machine's. If VIGIL_LIBRARY names a libvigil-c.so,
that library is used, and nothing is compiled.
"""

import os
import pathlib
import platform
import re
import shutil
import subprocess
import tempfile

import setuptools
from setuptools.command.build_py import build_py

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The libraries that every Linux provides, according to the manylinux policy (PEP 600).
OF_THE_SYSTEM = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|resolv|gcc_s|stdc\+\+|z))\.so")
STATICALLY_LINKED = {"liblua5.1-0-dev", "lua-cjson-dev", "lua-bitop-dev", "libasio-dev", "libxxhash-dev"}


def output_of(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout


def build_library():
    for command in (["cmake", "--preset", "release", "--log-level=WARNING"],
                    ["cmake", "--build", "build/release", "--target", "vigil-host"]):
        subprocess.run(command, check=True, cwd=ROOT)
    return ROOT / "build/release/vigil/c/libvigil-c.so"


def dependencies_of(library):
    """Returns {name: path} for each shared library that must be bundled with `library`."""
    found = re.findall(r"^\s*(\S+) => (.*?)(?: \(0x\w+\))?$", output_of("ldd", library), re.M)
    return {name: pathlib.Path(path) for name, path in found if not OF_THE_SYSTEM.match(name)}


def private_name(name):
    return name.replace(".so", "-vigil.so", 1)


def make_unique_symbols_weak(library):
    """Rewrites STB_GNU_UNIQUE symbols as weak symbols. The dynamic linker shares a unique symbol among all
    libraries of the process, so another copy of gRPC could replace our symbols. A weak symbol binds only among our
    libraries."""
    unique, weak, symbol_bytes, info_offset = 10, 2, 24, 4
    table = re.search(r"\.dynsym +DYNSYM +\w+ (\w+) (\w+)", output_of("readelf", "--sections", "--wide", library))
    begin, size = (int(number, 16) for number in table.groups())
    image = bytearray(library.read_bytes())
    for info in range(begin + info_offset, begin + size, symbol_bytes):
        if image[info] >> 4 == unique:
            image[info] = weak << 4 | image[info] & 0xF
    library.write_bytes(image)


def bundle(library, folder):
    """Copies `library`, its dependencies and vigil-host to `folder`. Returns the dependencies' original paths."""
    dependencies = dependencies_of(library)
    renamings = [word for name in dependencies for word in ("--replace-needed", name, private_name(name))]
    copies = {private_name(name): path for name, path in dependencies.items()}
    copies["libvigil-c.so"] = library
    folder.mkdir(parents=True)
    for name, path in copies.items():
        copy = pathlib.Path(shutil.copyfile(path, folder / name))
        output_of("strip", "--strip-unneeded", copy)
        make_unique_symbols_weak(copy)
        # Run patchelf once for each change, because version 0.14 mixes up changes made in one run.
        # Set an RPATH and not a RUNPATH, so that conda's Python can find its own, newer libstdc++.
        for change in (["--set-soname", name], renamings, ["--remove-rpath"],
                       ["--force-rpath", "--set-rpath", "$ORIGIN"]):
            output_of("patchelf", *change, copy)
    host = shutil.copy(library.with_name("vigil-host"), folder)
    soname = output_of("patchelf", "--print-soname", library).strip()
    for change in ["--replace-needed", soname, "libvigil-c.so"], ["--set-rpath", "$ORIGIN"]:
        output_of("patchelf", *change, host)
    return dependencies.values()


def copy_licenses(originals, folder):
    folder.mkdir(parents=True)
    shutil.copyfile(ROOT / "LICENSE", folder / "vigil")
    # Search with a wildcard, because dpkg records some libraries under /usr/lib and others under
    # /lib.
    patterns = ["*/lib/*/" + path.name for path in originals]
    packages = set(re.findall(r"^[^:]+", output_of("dpkg-query", "--search", *patterns), re.M))
    for package in packages | STATICALLY_LINKED:
        license_file = pathlib.Path("/usr/share/doc", package, "copyright")
        # A statically linked package may not be installed, as in a build without Lua.
        if license_file.exists() or package not in STATICALLY_LINKED:
            shutil.copyfile(license_file, folder / package)


class BuildWithLibraries(build_py):
    def run(self):
        if not shutil.which("patchelf"):
            raise SystemExit(f"the build tools are missing; install them with: {ROOT}/.ci/setup wheel")
        super().run()
        library = pathlib.Path(os.environ.get("VIGIL_LIBRARY") or build_library()).resolve()
        package = pathlib.Path(self.build_lib, "vigil").resolve()
        copy_licenses(bundle(library, package / "lib"), package / "licenses")


# Build in a temporary directory, so that no files are left in the source tree.
with tempfile.TemporaryDirectory() as scratch:
    setuptools.setup(
        version=re.search(r"project\(vigil VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1],
        cmdclass={"build_py": BuildWithLibraries},
        options={
            "build": {"build_base": scratch},
            "egg_info": {"egg_base": scratch},
            "bdist_wheel": {"plat_name": f"manylinux_{platform.libc_ver()[1].replace('.', '_')}_{platform.machine()}"},
        },
    )
