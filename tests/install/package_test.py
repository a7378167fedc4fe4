"""Each way in which an application gets the library.

    package_test.py BUILD_DIRECTORY TEST_CLASS...
"""

import os
import pathlib
import re
import shlex
import subprocess
import sys
import unittest

import documents
import programs

ROOT = documents.ROOT
BUILD = pathlib.Path(sys.argv[1])
CACHE = dict(re.findall(r"^(\w+):\w+=(.*)$", (BUILD / "CMakeCache.txt").read_text(), re.M))
CMAKE = CACHE["CMAKE_COMMAND"]
COMPILER = CACHE["CMAKE_CXX_COMPILER"]
LIBRARIES = CACHE.get("CMAKE_PREFIX_PATH", "/usr")  # where gRPC and the others are
SHARED = CACHE.get("BUILD_SHARED_LIBS") == "ON"
HEADERS = [*ROOT.glob("vigil/*.h"), *ROOT.glob("vigil/types/*.h"), *ROOT.glob("vigil/redis/*.h"),
           *(ROOT / f"vigil/internal/{name}.h" for name in ("bytes", "command", "requests", "tuple")),
           *(path for path in ROOT.glob("vigil/recipes/*.h")
             if "visibility push" in path.read_text())]


def run(*command, **options):
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False, **options)
    assert done.returncode == 0, f"{command} failed:\n{done.stdout}"
    return done.stdout


class PackageTest(programs.ProgramTest):
    def configure(self, *options, prefix=""):
        """The application of consumer/. Returns its build directory."""
        build = self.directory / "build"
        documents.extract_sources(build)
        run(CMAKE, "-S", ROOT / "tests/install/consumer", "-B", build, "-G", "Ninja",
            f"-DCMAKE_PREFIX_PATH={prefix};{LIBRARIES}", f"-DCMAKE_CXX_COMPILER={COMPILER}",
            *options)
        return build

    def expect_three_shops_fill_one_cart(self, program):
        shops = [self.start(program, name) for name in "abc"]
        cart = ""
        for shop, item in zip(shops, ["tea", "milk", "bread"]):
            print(item, file=shop.stdin)
            cart += item + ";"
            self.assertEqual(shop.stdout.readline(), cart + "\n")
        for shop in shops:
            self.assertEqual(self.finish(shop), "")

    def expect_hello_builds_with_pkg_config(self, prefix):
        [package] = prefix.rglob("vigil.pc")
        environment = {**os.environ,
                       "PKG_CONFIG_PATH": f"{package.parent}:{LIBRARIES}/lib/pkgconfig"}
        flags = shlex.split(run("pkg-config", "--cflags", "--libs", "vigil", env=environment))
        self.assertIn("-lvigil", run("pkg-config", "--libs", "vigil-testing", env=environment))
        hello = self.directory / "hello"
        run(COMPILER, "-std=c++20", "-Wall", "-Wextra", "-Werror", ROOT / "examples/hello.cc",
            "-o", hello, *flags, f"-Wl,-rpath,{package.parents[1]}")
        self.assertEqual(run(hello), "hello, world\n")

    def expect_only_the_api_is_exported(self, library):
        exported = {*HEADERS, *ROOT.glob("vigil/internal/*.h")}  # those for the Redis port, too
        api = "".join(re.sub("//.*", "", path.read_text()) for path in exported)
        defined = set(re.findall(r"(?:class|struct) (?:\[\[\w+\]\] )?(\w+)[^;{]*\{", api))
        defined |= set(re.findall(r"(\w+)\(", api)) | {"operator"}
        defined |= set(re.findall(r"(k[A-Z]\w+)(?:\[\])? =", api))  # inline constants
        symbols = run("nm", "--dynamic", "--defined-only", "--demangle", "--just-symbols", library)
        self.assertIn("vigil::Node::Open", symbols)
        # The exception: engine/rocksdb/files/timer_at_exit.cc.
        for symbol in set(symbols.splitlines()) - {"rocksdb::Timer::~Timer()"}:
            name = re.search(r"vigil::(?:internal::|testing::)?(\w+)", symbol)
            self.assertTrue(name and name[1] in defined, symbol)


class Installed(PackageTest):
    def setUp(self):
        super().setUp()
        self.prefix = self.directory / "prefix"
        run(CMAKE, "--install", BUILD, "--prefix", self.prefix)

    def test_there_is_the_api_and_the_library(self):
        include = self.prefix / "include"
        self.assertCountEqual(
            [path.relative_to(include) for path in include.rglob("*") if path.is_file()],
            [path.relative_to(ROOT) for path in HEADERS])
        [library] = {path.resolve() for path in self.prefix.rglob("libvigil.*")}
        self.assertEqual(library.suffixes[0], ".so" if SHARED else ".a")
        if SHARED:
            self.expect_only_the_api_is_exported(library)
        if CACHE["VIGIL_BUILD_TOOLS"] == "ON":
            self.assertIn("status", run(self.prefix / "bin/vigil-cli", "--help"))
            if CACHE["VIGIL_BUILD_REDIS"] == "ON":
                self.assertIn("--sentinel", run(self.prefix / "bin/vigil-server", "--help"))

    def test_the_documents_compile_and_the_program_of_the_readme_runs(self):
        build = self.configure(prefix=self.prefix)
        run(CMAKE, "--build", build)
        self.expect_three_shops_fill_one_cart(build / "shop")
        self.assertEqual(run(build / "failover"), "passed\n")
        if CACHE["VIGIL_BUILD_REDIS"] == "ON":
            run(build / "redis_port")

    def test_pkg_config_is_enough_even_after_a_move(self):
        self.expect_hello_builds_with_pkg_config(self.prefix.rename(self.directory / "moved"))


class Debian(PackageTest):
    def test_the_package_names_real_dependencies_and_is_complete(self):
        run(CACHE["CMAKE_CPACK_COMMAND"], "--config", BUILD / "CPackConfig.cmake",
            "-B", self.directory, "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none")  # gzip takes long
        [package] = self.directory.glob("libvigil-dev_*.deb")
        depends = [entry.split()[0] for entry in
                   run("dpkg-deb", "--field", package, "Depends").split(",")]
        self.assertTrue(any(name.startswith("librocksdb") for name in depends), depends)
        run("dpkg-query", "--show", *depends)
        run("dpkg-deb", "--extract", package, self.directory / "root")
        self.expect_hello_builds_with_pkg_config(self.directory / "root/usr")
        if (self.directory / "root/usr/bin/vigil-server").exists():
            self.assertCountEqual([unit.name for unit in self.directory.glob("root/usr/lib/systemd/*/*")],
                                  ["vigil-server.service", "vigil-sentinel.service"])


class Sources(PackageTest):
    def test_fetch_content_adds_only_the_library_and_leaves_the_project_alone(self):
        build = self.configure(f"-DFETCH_FROM={ROOT}")
        targets = run(CMAKE, "--build", build, "--target", "help")
        self.assertIn("libvigil.a", targets)
        self.assertNotRegex(targets, "engine_test|three_node_demo|package:")
        self.assertIn("CMAKE_BUILD_TYPE:STRING=\n", (build / "CMakeCache.txt").read_text())

    def test_a_rocksdb_that_is_not_known_to_work_is_refused_unless_it_is_named(self):
        (self.directory / "RocksDBConfig.cmake").write_text(
            "add_library(RocksDB::rocksdb INTERFACE IMPORTED)")
        (self.directory / "RocksDBConfigVersion.cmake").write_text("set(PACKAGE_VERSION 11.9.0)")
        done = subprocess.run(
            [CMAKE, "-S", ROOT, "-B", self.directory / "build", "-G", "Ninja",
             f"-DCMAKE_PREFIX_PATH={LIBRARIES}", f"-DCMAKE_CXX_COMPILER={COMPILER}",
             f"-DRocksDB_DIR={self.directory}"], capture_output=True, text=True, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("Vigil needs RocksDB 7.8 to 11.8", done.stderr)
        run(*done.args, "-DVIGIL_TESTED_ROCKSDB=11.9.0", "-DVIGIL_BUILD_TESTS=OFF",
                "-DVIGIL_BUILD_LUA=OFF")


class Fetched(PackageTest):
    TIMEOUT_SECONDS = 850  # compiles all of the library

    def test_fetch_content_builds_a_shared_library_that_works(self):
        build = self.configure(f"-DFETCH_FROM={ROOT}", "-DBUILD_SHARED_LIBS=ON")
        run(CMAKE, "--build", build)
        [library] = {path.resolve() for path in build.rglob("*.so")}
        self.expect_only_the_api_is_exported(library)
        self.expect_three_shops_fill_one_cart(build / "shop")


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
