"""A Conan 2 recipe for vigil::vigil, vigil::rdb and vigil::testing. See ../README.md."""
import pathlib
import re

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, cmake_layout
from conan.tools.files import copy


class Vigil(ConanFile):
    name = "vigil"
    description = "Embedded, replicated, in-memory key-value store"
    license = "Apache-2.0"
    package_type = "library"
    settings = "os", "arch", "compiler", "build_type"
    options = {"shared": [True, False]}
    default_options = {"shared": False}
    generators = "CMakeDeps", "CMakeToolchain"

    @property
    def _repository(self):
        return pathlib.Path(self.recipe_folder).parents[2]

    def set_version(self):
        text = (self._repository / "CMakeLists.txt").read_text()
        self.version = re.search(r"project\(vigil VERSION (\S+)", text)[1]

    def export_sources(self):
        for pattern in ("CMakeLists.txt", "LICENSE", "engine/*", "proto/*", "replication/*",
                        "sentinel/*", "vigil/*"):
            copy(self, pattern, self._repository, self.export_sources_folder, excludes="build")

    def requirements(self):
        # gRPC comes first, because it decides the versions of Abseil, Protobuf and OpenSSL.
        self.requires("grpc/[>=1.51 <2]")
        self.requires("abseil/[>=20220623]", transitive_headers=True, transitive_libs=True)
        self.requires("protobuf/[>=3.21]")
        self.requires("openssl/[>=3 <4]")
        self.requires("rocksdb/[>=7.8 <11.9]", options={"use_rtti": True})
        self.requires("xxhash/[>=0.8 <1]")

    def validate(self):
        check_min_cppstd(self, 20)
        if self.settings.os != "Linux":
            raise ConanInvalidConfiguration("Vigil runs only on Linux")

    def layout(self):
        cmake_layout(self)

    def build(self):
        cmake = CMake(self)
        cmake.configure({f"VIGIL_BUILD_{part}": "OFF"
                         for part in ("TESTS", "EXAMPLES", "TOOLS", "REDIS")})
        cmake.build()

    def package(self):
        copy(self, "LICENSE", self.source_folder, pathlib.Path(self.package_folder, "licenses"))
        CMake(self).install()

    def package_info(self):
        add_ons = [] if self.options.shared else ["vigil_rdb", "vigil_testing"]
        self.cpp_info.libs = [*add_ons, "vigil"]
        # Do not let Conan generate a CMake package. Consumers use Vigil's own CMake package, which
        # also checks the version of RocksDB.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/vigil"]
