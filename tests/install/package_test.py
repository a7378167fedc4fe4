"""Each way in which an application gets the library.

    package_test.py BUILD_DIRECTORY TEST_CLASS...
"""

import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import time
import unittest

import abi
import documents
import programs

ROOT = documents.ROOT
BUILD = pathlib.Path(sys.argv[1])
CACHE = dict(re.findall(r"^(\w+):\w+=(.*)$", (BUILD / "CMakeCache.txt").read_text(), re.M))
CMAKE = CACHE["CMAKE_COMMAND"]
COMPILER = CACHE["CMAKE_CXX_COMPILER"]
LIBRARIES = CACHE.get("CMAKE_PREFIX_PATH", "/usr")  # where gRPC and the others are
SHARED = CACHE.get("BUILD_SHARED_LIBS") == "ON"
HEADERS = abi.HEADERS
NO_ROCKSDB_TO_FIND = "-DCMAKE_DISABLE_FIND_PACKAGE_RocksDB=ON"
WITHOUT_ROCKSDB = ["-DVIGIL_WITH_ROCKSDB=OFF", NO_ROCKSDB_TO_FIND]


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

    def expect_three_shops_share_their_pages(self, program):
        addresses = re.findall(r"127\.0\.0\.1:\d+", program.with_suffix(".cc").read_text())
        a, b, c = [self.start(program, address) for address in addresses]

        def page(shop, path):
            print(path, file=shop.stdin)
            return shop.stdout.readline()

        paths = itertools.count()

        def shared_page():
            # Each shop renders for itself until the group has formed.
            for path in paths:
                rendered = page(a, path)
                self.assertEqual(rendered, f"{path}, rendered by {addresses[0]}\n")
                time.sleep(0.1)
                if page(c, path) == rendered:
                    break
            return path, rendered

        path, _ = shared_page()
        page(c, f"!{path}")
        self.assertEqual(page(c, path), f"{path}, rendered by {addresses[2]}\n")
        path, rendered = shared_page()
        a.kill()
        b.kill()
        self.assertEqual([page(c, path), page(c, "new")], [rendered, f"new, rendered by {addresses[2]}\n"])
        self.assertEqual(self.finish(c), "")

    def expect_hello_builds_with_pkg_config(self, prefix):
        [package] = prefix.rglob("vigil.pc")
        environment = {**os.environ,
                       "PKG_CONFIG_PATH": f"{package.parent}:{LIBRARIES}/lib/pkgconfig"}
        flags = shlex.split(run("pkg-config", "--cflags", "--libs", "vigil", env=environment))
        for add_on in ("rdb", "testing"):
            words = run("pkg-config", "--libs-only-l", f"vigil-{add_on}", env=environment).split()
            self.assertEqual([word for word in words if word.startswith("-lvigil")],
                             ["-lvigil"] if SHARED else [f"-lvigil_{add_on}", "-lvigil"])
        hello = self.directory / "hello"
        run(COMPILER, "-std=c++20", "-Wall", "-Wextra", "-Werror", ROOT / "examples/hello.cc",
            "-o", hello, *flags, f"-Wl,-rpath,{package.parents[1]}")
        self.assertEqual(run(hello), "hello, world\n")

    def expect_only_the_api_is_exported(self, library):
        for_the_redis_port = {*ROOT.glob("vigil/internal/*.h"), *ROOT.glob("vigil/internal/recipes/remote_*.h"),
                              ROOT / "engine/concurrency/fork.h"}
        exported = {*HEADERS, *for_the_redis_port}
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

    def test_the_headers_and_the_library_are_installed(self):
        include = self.prefix / "include"
        self.assertCountEqual(
            [path.relative_to(include) for path in include.rglob("*") if path.is_file()],
            [path.relative_to(ROOT) for path in HEADERS])
        [library] = {path.resolve() for path in self.prefix.rglob("libvigil.*")}
        self.assertEqual(library.suffixes[0], ".so" if SHARED else ".a")
        if SHARED:
            self.expect_only_the_api_is_exported(library)
        else:
            self.assertNotRegex(run("nm", "--defined-only", "--demangle", library),
                                "vigil::(testing::Group|ImportRdb|DumpKey)")
        if CACHE["VIGIL_BUILD_TOOLS"] == "ON":
            self.assertIn("status", run(self.prefix / "bin/vigil-cli", "--help"))
            if CACHE["VIGIL_BUILD_REDIS"] == "ON":
                self.assertIn("--sentinel", run(self.prefix / "bin/vigil-server", "--help"))

    def test_a_program_that_was_linked_to_the_last_release_finds_what_it_needs(self):
        [library] = {path.resolve() for path in self.prefix.rglob("libvigil.*")}
        frozen, present = abi.FROZEN.read_text().splitlines(), abi.describe(library)
        self.assertEqual([line for line in frozen if line not in present], [])
        self.assertEqual([line for line in present
                          if line.startswith("virtual") and line not in frozen], [])
        # No header shows how a command is encoded, so no program has a copy of that.
        for path in HEADERS:
            self.assertNotRegex(abi.code_of(path), r"Tuple|RuleId|std::tie", path)

    def test_the_documents_compile_and_the_program_of_the_readme_runs(self):
        build = self.configure(prefix=self.prefix)
        run(CMAKE, "--build", build)
        self.expect_three_shops_share_their_pages(build / "shop")
        self.assertEqual(run(build / "failover"), "passed\n")
        run(build / "dump_key")
        if CACHE["VIGIL_BUILD_REDIS"] == "ON":
            run(build / "redis_port")
        if CACHE["VIGIL_BUILD_POSTGRES"] == "ON":
            run(build / "registry")
            self.assertNotIn("libpq", run("ldd", build / "shop"))

    @unittest.skipUnless(CACHE["VIGIL_BUILD_POSTGRES"] == "ON", "the build has no vigil::postgres")
    def test_only_the_package_of_the_registry_needs_libpq(self):
        self.configure("-DCMAKE_DISABLE_FIND_PACKAGE_PostgreSQL=ON", "-DWITHOUT_REGISTRY=ON", prefix=self.prefix)
        [package] = self.prefix.rglob("vigil.pc")
        environment = {**os.environ, "PKG_CONFIG_PATH": f"{package.parent}:{LIBRARIES}/lib/pkgconfig"}
        self.assertNotIn("-lpq", run("pkg-config", "--libs", "vigil", env=environment))
        flags = shlex.split(run("pkg-config", "--cflags", "--libs", "vigil-postgres", env=environment))
        run(COMPILER, "-std=c++20", ROOT / "tests/install/consumer/registry.cc", "-o", self.directory / "registry",
            *flags, f"-Wl,-rpath,{package.parents[1]}")
        run(self.directory / "registry")

    def test_pkg_config_is_enough_even_after_a_move(self):
        self.expect_hello_builds_with_pkg_config(self.prefix.rename(self.directory / "moved"))


class SanitizedTest(PackageTest):
    """sanitized_main.cc with ThreadSanitizer, against the installed library, which is built without."""

    # The sanitizer of g++ 12 fails with the address randomization of newer kernels.
    FIXED_ADDRESSES = ["setarch", "-R"]

    def setUp(self):
        super().setUp()
        self.program = self.directory / "sanitized"
        build = [COMPILER, "-std=c++20", "-fsanitize=thread", "-o", self.program]
        probe = subprocess.run([*build, "-x", "c++", "-"], input=b"int main() {}", check=False)
        if probe.returncode or subprocess.run([*self.FIXED_ADDRESSES, self.program], check=False).returncode:
            self.skipTest("ThreadSanitizer does not run on this machine")
        prefix = self.directory / "prefix"
        run(CMAKE, "--install", BUILD, "--prefix", prefix)
        [package] = prefix.rglob("vigil.pc")
        flags = run("pkg-config", "--cflags", "--libs", "vigil",
                    env={**os.environ, "PKG_CONFIG_PATH": f"{package.parent}:{LIBRARIES}/lib/pkgconfig"})
        run(*build, ROOT / "tests/install/sanitized_main.cc", *shlex.split(flags),
            f"-Wl,-rpath,{package.parents[1]}")
        self.suppressions = prefix / "share/vigil/tsan.supp"

    def reports(self, *arguments, suppressed=True):
        options = f"exitcode=0:suppressions={self.suppressions}" if suppressed else "exitcode=0"
        return run(*self.FIXED_ADDRESSES, self.program, *arguments, stderr=subprocess.STDOUT,
                   env={**os.environ, "TSAN_OPTIONS": options})


class Suppressions(SanitizedTest):
    def test_they_hide_the_false_races_of_the_engine_but_not_the_races_of_the_application(self):
        in_the_engine = r"#\d+ vigil::engine::"
        self.assertRegex(self.reports(suppressed=False), in_the_engine)
        self.assertNotRegex(self.reports(), in_the_engine)
        self.assertCountEqual(set(re.findall(r"Location is global '(in_\w+)'", self.reports("races"))),
                              ["in_loader", "in_async_loader", "in_callback", "in_codec", "in_transaction"])


class NoFalseRaces(SanitizedTest):
    def test_a_program_without_races_gets_no_report(self):
        self.assertEqual(self.reports(), "")
        self.assertNotIn("ThreadSanitizer", self.reports(*programs.free_addresses(3)))


class DebianTest(PackageTest):
    COMPRESSION = "none"  # gzip takes long

    def setUp(self):
        super().setUp()
        self.packages = self.directory / "packages"
        run(CACHE["CMAKE_CPACK_COMMAND"], "--config", BUILD / "CPackConfig.cmake",
            "-B", self.packages, "-D", f"CPACK_DEBIAN_COMPRESSION_TYPE={self.COMPRESSION}")


class Debian(DebianTest):
    def extract(self, name):
        """Returns the package's /usr and its dependencies, which must exist."""
        [package] = self.packages.glob(f"{name}_*.deb")
        depends = [entry.split()[0] for entry in
                   run("dpkg-deb", "--field", package, "Depends").split(",")]
        self.assertTrue(any(each.startswith("librocksdb") for each in depends), depends)
        run("dpkg-query", "--show", *depends)
        run("dpkg-deb", "--extract", package, self.directory / name)
        return self.directory / name / "usr", depends

    def expect_the_man_page_has_all_of_the_help(self, usr, program):
        page = run("zcat", usr / f"share/man/man1/{program}.1.gz").replace("\\-", "-")
        usage = run(usr / "bin" / program, "--help")
        for option in re.findall(r"--[a-z-]+", usage):
            self.assertIn(option, page)
        commands = usage.partition("Subcommands:")[2].partition("\n\n")[0]
        for command in re.findall(r"^  (\w+)", commands, re.M):
            self.assertIn(f".TP\n.B {command}\n", page)

    def expect_the_samples_make_a_monitored_server(self, usr):
        server, sentinel = (address.split(":")[1] for address in programs.free_addresses(2))
        for name, more in [("redis.conf", []), ("sentinel.conf", ["--sentinel"])]:
            text = (usr / "share/vigil/samples" / name).read_text()
            (self.directory / name).write_text(
                text.replace(" 26379", f" {sentinel}").replace(" 6379", f" {server}"))
            self.start(usr / "bin/vigil-server", name, *more)
        ask = ["redis-cli", "-p", sentinel, "info", "sentinel"]
        while f"status=ok,address=127.0.0.1:{server}" not in subprocess.run(
                ask, capture_output=True, text=True, check=False).stdout:
            time.sleep(0.05)

    def test_the_packages_name_real_dependencies_and_are_complete(self):
        usr, _ = self.extract("libvigil-dev")
        self.expect_hello_builds_with_pkg_config(usr)
        if CACHE["VIGIL_BUILD_TOOLS"] != "ON":
            return
        if not SHARED:
            self.assertCountEqual(os.listdir(usr), ["include", "lib", "share"])
            usr, depends = self.extract("vigil")
            self.assertEqual([name for name in depends if name.endswith("-dev")], [])
            self.assertEqual([*usr.rglob("*.h"), *usr.rglob("lib?*.*")], [])
        self.expect_the_man_page_has_all_of_the_help(usr, "vigil-cli")
        self.assertTrue((usr / "share/doc/vigil/docs/operations.md").exists())
        self.assertCountEqual(os.listdir(usr / "share/vigil/monitoring"),
                              ["alerts.yml", "grafana.json"])
        if CACHE["VIGIL_BUILD_REDIS"] == "ON":
            self.expect_the_man_page_has_all_of_the_help(usr, "vigil-server")
            self.expect_the_samples_make_a_monitored_server(usr)
            self.assertCountEqual(os.listdir(usr / "lib/systemd/system"),
                                  ["vigil-server.service", "vigil-sentinel.service",
                                   "vigil-backup.service", "vigil-backup.timer"])


class Lintian(DebianTest):
    COMPRESSION = "gzip"
    TIMEOUT_SECONDS = 850  # it reads every object of the static libraries

    def test_it_reports_no_error(self):
        print(run("lintian", "--fail-on", "error", *self.packages.glob("*.deb")))


@unittest.skipUnless(os.geteuid() == 0, "debootstrap needs root")
class Image(DebianTest):
    """The Dockerfile's last stage, with this tree's package, on a base from debootstrap."""

    TIMEOUT_SECONDS = 850

    def buildah(self, *words):
        return ["buildah", "--root", self.directory / "images", "--runroot", self.directory / "run",
                "--storage-driver", "vfs", *words]

    def build(self):
        """Returns a container of the image."""
        base = run(*self.buildah("from", "scratch")).strip()
        run("debootstrap", "--variant=minbase", "bookworm", run(*self.buildah("mount", base)).strip())
        run(*self.buildah("commit", "--quiet", "--rm", base, "docker.io/library/debian:12-slim"))
        context = self.directory / "context"
        (context / "packages").mkdir(parents=True)
        shutil.copy(*self.packages.glob("vigil_*.deb"), context / "packages")
        run(*self.buildah("build", "--isolation", "chroot", "--pull-never", "--tag", "vigil",
                          "--build-context", f"build={context}",
                          "--file", ROOT / "vigil/package/container/Dockerfile", ROOT))
        return run(*self.buildah("from", "--pull-never", "vigil")).strip()

    def test_it_serves_under_the_names_of_redis_without_root_or_development_files(self):
        container = self.build()
        config = json.loads(run(*self.buildah("inspect", container)))["OCIv1"]["config"]
        # As `docker run IMAGE` does; buildah leaves out the entry point.
        enter = self.buildah("run", "--isolation", "chroot", container, "--", *config["Entrypoint"])

        def await_answer(port, command, expected):
            while expected not in subprocess.run([*enter, "redis-cli", "-p", port, *command.split()],
                                                 capture_output=True, text=True, check=False).stdout:
                time.sleep(0.2)

        self.assertEqual(run(*enter, "id", "-u"), "999\n")
        self.assertEqual(run(*enter, "find", "/usr", "-name", "*.h", "-o", "-name", "*.a"), "")
        self.assertIn("Redis server v=", run(*enter, *config["Cmd"], "--version"))
        server, sentinel = (address.split(":")[1] for address in programs.free_addresses(2))
        processes = {
            server: self.start(*enter, "--port", server, "--appendonly", "yes"),
            sentinel: self.start(*enter, "sh", "-c", f"echo sentinel monitor m 127.0.0.1 {server} 1 "
                                 f">s.conf && exec redis-sentinel s.conf --port {sentinel}")}
        await_answer(server, "set k v", "OK")
        await_answer(sentinel, "info sentinel", f"status=ok,address=127.0.0.1:{server}")
        self.assertEqual(run(*enter, "vigil-cli", "-a", f"127.0.0.1:{server}", "get", "k").strip(), "v")
        for port, process in processes.items():
            run(*enter, "redis-cli", "-p", port, "shutdown")
            self.finish(process)


class Sources(PackageTest):
    def test_fetch_content_adds_only_the_library_and_leaves_the_project_alone(self):
        build = self.configure(f"-DFETCH_FROM={ROOT}")
        targets = run(CMAKE, "--build", build, "--target", "help")
        self.assertIn("libvigil.a", targets)
        self.assertNotRegex(targets, "engine_test|three_node_demo|package:")
        self.assertIn("CMAKE_BUILD_TYPE:STRING=\n", (build / "CMakeCache.txt").read_text())

    @unittest.skipUnless(LIBRARIES == "/usr", "the preset uses Debian's libraries")
    def test_the_release_preset_has_debians_hardening_flags(self):
        run(CMAKE, "-S", ROOT, "--preset", "release", "-B", self.directory / "build")
        commands = run("ninja", "-C", self.directory / "build", "-t", "commands", "vigil-server", "vigil-host")
        for line in commands.splitlines():
            if " -c " in line:
                self.assertRegex(line, "-fstack-protector-strong .*-D_FORTIFY_SOURCE=2")
            elif re.search(r" -o \S*(vigil-server|vigil-host|libvigil-c.so)", line):
                self.assertIn("-Wl,-z,relro -Wl,-z,now", line)

    def configure_the_library(self, *options):
        return subprocess.run(
            [CMAKE, "-S", ROOT, "-B", self.directory / "build", "-G", "Ninja", "-DVIGIL_BUILD_TESTS=OFF",
             f"-DCMAKE_PREFIX_PATH={LIBRARIES}", f"-DCMAKE_CXX_COMPILER={COMPILER}", *options],
            capture_output=True, text=True, check=False)

    def test_another_system_is_refused(self):
        self.assertIn("Vigil runs only on Linux", self.configure_the_library("-DCMAKE_SYSTEM_NAME=FreeBSD").stderr)

    def test_an_old_grpc_is_refused(self):
        (self.directory / "gRPCConfig.cmake").touch()
        (self.directory / "gRPCConfigVersion.cmake").write_text("set(PACKAGE_VERSION 1.30.2)")
        self.assertIn("Vigil needs gRPC 1.51", self.configure_the_library(f"-DgRPC_DIR={self.directory}").stderr)

    def test_without_lua_the_build_goes_on_and_says_so(self):
        done = self.configure_the_library("-DVIGIL_LUA_CJSON_ARCHIVE=OFF")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("Vigil is built without scripts", done.stderr)

    def test_a_rocksdb_that_is_not_known_to_work_is_refused_unless_it_is_named(self):
        (self.directory / "RocksDBConfig.cmake").write_text(
            "add_library(RocksDB::rocksdb INTERFACE IMPORTED)")
        (self.directory / "RocksDBConfigVersion.cmake").write_text("set(PACKAGE_VERSION 11.9.0)")
        done = self.configure_the_library(f"-DRocksDB_DIR={self.directory}")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("Vigil needs RocksDB 7.8 to 11.8", done.stderr)
        run(*done.args, "-DVIGIL_TESTED_ROCKSDB=11.9.0")

    def test_without_rocksdb_neither_the_build_nor_the_packages_ask_for_it(self):
        done = self.configure_the_library(*WITHOUT_ROCKSDB)
        self.assertEqual(done.returncode, 0, done.stderr)
        build = self.directory / "build"
        [targets] = build.rglob("vigilTargets.cmake")
        for path in [build / "build.ninja", build / "CPackConfig.cmake", targets, *build.rglob("*.pc")]:
            self.assertNotRegex(path.read_text(), r"librocksdb|RocksDB::|Requires:.*rocksdb", path)


class WithoutRocksDb(PackageTest):
    TIMEOUT_SECONDS = 1750  # compiles all of the library

    def test_the_preset_library_installs_a_package_that_runs_the_readmes_program(self):
        library, prefix = self.directory / "library", self.directory / "prefix"
        # Without optimisation, which hardening needs, the build takes less time.
        run(CMAKE, "-S", ROOT, "--preset", "library", "-B", library, *WITHOUT_ROCKSDB,
            "-DCMAKE_BUILD_TYPE=None", "-DVIGIL_HARDEN=OFF",
            f"-DCMAKE_PREFIX_PATH={LIBRARIES}", f"-DCMAKE_CXX_COMPILER={COMPILER}")
        run(CMAKE, "--build", library)
        run(CMAKE, "--install", library, "--prefix", prefix)
        self.expect_programs_need_no_rocksdb(prefix)

    def expect_programs_need_no_rocksdb(self, prefix):
        build = self.configure(NO_ROCKSDB_TO_FIND, prefix=prefix)
        run(CMAKE, "--build", build, "--target", "shop")
        self.expect_three_shops_share_their_pages(build / "shop")
        self.expect_hello_builds_with_pkg_config(prefix)
        for program in (build / "shop", self.directory / "hello", *prefix.rglob("libvigil-c.so")):
            self.assertNotRegex(run("ldd", program), "librocksdb|libgflags")


class Fetched(PackageTest):
    TIMEOUT_SECONDS = 850  # compiles all of the library

    def test_fetch_content_builds_a_shared_library_that_works(self):
        build = self.configure(f"-DFETCH_FROM={ROOT}", "-DBUILD_SHARED_LIBS=ON")
        run(CMAKE, "--build", build)
        [library] = {path.resolve() for path in build.rglob("*.so")}
        self.expect_only_the_api_is_exported(library)
        self.expect_three_shops_share_their_pages(build / "shop")


class PackageManagerTest(PackageTest):
    TIMEOUT_SECONDS = 2300  # compiles all of the library
    VERSION = CACHE["CMAKE_PROJECT_VERSION"]

    def expect_the_readme_works(self, build):
        run(CMAKE, "--build", build)
        self.expect_three_shops_share_their_pages(build / "shop")
        run(build / "registry")


class Conan(PackageManagerTest):
    def test_an_application_builds_with_the_package(self):
        os.environ["CONAN_HOME"] = str(self.directory / "conan")
        recipe = ROOT / "vigil/package/conan"
        options = ["--profile", recipe / "debian-12.profile", "--no-remote"]
        run("new-conan", "profile", "detect")
        run("new-conan", "create", recipe, *options)
        run("new-conan", "install", f"--requires=vigil/{self.VERSION}", "--output-folder", self.directory,
            "-g", "CMakeDeps", "-g", "CMakeToolchain", *options, cwd=self.directory)
        self.expect_the_readme_works(self.configure(f"--toolchain={self.directory}/conan_toolchain.cmake"))


class Conda(PackageManagerTest):
    def test_an_application_builds_with_the_package(self):
        channel, prefix = self.directory / "channel", self.directory / "environment"
        run("new-rattler-build", "build", "--recipe", ROOT / "vigil/package/conda", "--output-dir", channel)
        installer = next(filter(shutil.which, ["micromamba", "mamba", "conda"]))
        run(installer, "create", "--yes", "--prefix", prefix, "--override-channels", "--channel", channel,
            "--channel", "conda-forge", f"vigil=={self.VERSION}", "gxx")
        self.expect_the_readme_works(
            self.configure(f"-DCMAKE_CXX_COMPILER={prefix}/bin/c++", prefix=prefix))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
