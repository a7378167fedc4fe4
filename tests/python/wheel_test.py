"""The wheel and the tarball, on a system without gRPC and RocksDB.

    wheel_test.py LIBRARY
"""

import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "install"))
import programs

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Runs its arguments where these libraries are empty files.
WITHOUT_LIBRARIES = ["unshare", "--map-root-user", "--mount", "sh", "-ec", """
    for library in $(find /usr/lib/*-linux-gnu -maxdepth 1 -type f -regextype egrep \
                     -regex '.*/lib(grpc|gpr|rocksdb|protobuf|absl_base|pq).*[.]so.*'); do
        mount --bind /dev/null "$library"
    done
    exec "$@"
    """, "-"]
GROUP = """
import vigil
nodes = [vigil.Node(group="shop", node_id=name, members={members}, data_dir=name) for name in "abc"]
receipt = nodes[0].set("k", "v", ack="quorum", timeout=60)
print([node.get("k", freshness=receipt, timeout=60) for node in nodes])
"""


class Wheel(programs.ProgramTest):
    @classmethod
    def setUpClass(cls):
        cls.built = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.wheel, cls.tarball = subprocess.check_output(
            [ROOT / "vigil/python/build-wheel", "--library", sys.argv[1], "--output", cls.built], text=True).split()
        subprocess.run([sys.executable, "-m", "venv", cls.built / "venv"], check=True)
        subprocess.run([cls.built / "venv/bin/pip", "install", "--quiet", "--no-index", cls.wheel], check=True)
        [cls.package] = cls.built.glob("venv/lib/*/site-packages/vigil")

    def run_without_libraries(self, *command):
        if subprocess.run([*WITHOUT_LIBRARIES, "true"], check=False).returncode != 0:
            self.skipTest("this user cannot make a mount namespace")
        return self.finish(self.start(*WITHOUT_LIBRARIES, *command))

    def group(self):
        return GROUP.format(members=dict(zip("abc", programs.free_addresses(3)))).replace(
            "data_dir=name", "data_dir=name, shared=name == 'a'")

    def test_a_fresh_environment_runs_a_group(self):
        self.assertEqual(self.run_without_libraries(self.built / "venv/bin/python", "-I", "-c", self.group()),
                         "[b'v', b'v', b'v']\n")
        self.assertTrue((self.package / "py.typed").exists())

    def test_the_bundled_libpq_reads_a_connection_string(self):
        code = """
import vigil
try:
    vigil.Node(group="shop", secret="s" * 32, listen="127.0.0.1:1", registry="no_such_parameter=1")
except vigil.InvalidArgumentError as error:
    print(error)
"""
        self.assertIn("unknown parameter", self.run_without_libraries(self.built / "venv/bin/python", "-I", "-c", code))
        self.assertTrue((self.package / "licenses/libpq5").exists())
        self.assertEqual([*self.package.glob("lib/libresolv*")], [], "libresolv belongs to the system's glibc")

    def test_the_tarball_builds_and_runs_the_c_example(self):
        with tarfile.open(self.tarball) as tarball:
            tarball.extractall(self.directory)
        [top] = self.directory.iterdir()
        self.assertTrue((top / "licenses/librocksdb7.8").exists())
        self.assertEqual(self.run_without_libraries("sh", "-c", f"""
            cc {ROOT}/examples/hello.c -I{top}/include -L{top}/lib -Wl,-rpath,{top}/lib -lvigil-c && ./a.out"""),
            "hello, world\n")

    def test_no_symbol_is_shared_with_another_copy_of_grpc(self):
        symbols = subprocess.check_output(["readelf", "--dyn-syms", "--wide", *self.package.glob("lib/*")], text=True)
        self.assertEqual((" WEAK " in symbols, " UNIQUE " in symbols), (True, False))

    @unittest.skipUnless(shutil.which("new-python"), "`.ci/setup slow_tools` installs conda-forge's grpcio")
    def test_a_group_runs_beside_another_grpcio(self):
        (self.directory / "vigil").symlink_to(self.package)
        use_grpc = "\ngrpc.channel_ready_future(grpc.insecure_channel(address)).result(60)"
        for imports in "grpc, vigil", "vigil, grpc":
            addresses = programs.free_addresses(3)
            code = GROUP.format(members=dict(zip("abc", addresses))).replace(", data_dir=name", "")
            self.finish(self.start("new-python", "-c",
                                   f"import {imports}; address = '{addresses[0]}'{code}{use_grpc}"))
        with_the_systems = subprocess.run(["env", "VIGIL_LIBRARY=" + sys.argv[1], "new-python", "-c", "import grpc" + code],
                                          cwd=self.directory, capture_output=True, text=True, check=False)
        self.assertIn("two copies of gRPC", with_the_systems.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
