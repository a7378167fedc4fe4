"""The Conan recipe of the C++ library. See docs/installing.md."""

import pathlib
import re
import typing

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.files import copy

required_conan_version = ">=2.1"


class Vigil(ConanFile):
    name = "vigil"
    description = "Embedded, replicated, in-memory key-value store: Redis with Sentinel, as a library"
    license = "Apache-2.0"
    package_type = "library"
    # Conan replaces these two by objects with an attribute for each name.
    settings: typing.Any = "os", "arch", "compiler", "build_type"
    options: typing.Any = {"shared": [True, False], "with_postgres": [True, False], "with_rocksdb": [True, False]}
    # Vigil derives from RocksDB's classes, so it needs their type information.
    default_options = {"shared": False, "with_postgres": True, "with_rocksdb": True, "rocksdb/*:use_rtti": True}

    @property
    def _checkout(self) -> pathlib.Path:
        return pathlib.Path(self.recipe_folder).parents[2]

    def set_version(self) -> None:
        [self.version] = re.findall(r"project\(vigil VERSION (\S+)", (self._checkout / "CMakeLists.txt").read_text())

    def export_sources(self) -> None:
        for pattern in ["CMakeLists.txt", "CHANGELOG.md", "LICENSE", "README.md",
                        "proto/*", "engine/*", "replication/*", "sentinel/*", "vigil/*"]:
            copy(self, pattern, self._checkout, self.export_sources_folder, excludes=["build", "vigil/python"])

    def requirements(self) -> None:
        # gRPC comes first, because it chooses the versions of Abseil and Protobuf.
        self.requires("grpc/[>=1.51 <2]")
        self.requires("protobuf/[>=3.21]")
        self.requires("abseil/[>=20220623]", transitive_headers=True, transitive_libs=True)
        self.requires("openssl/[>=3 <4]")
        self.requires("xxhash/[>=0.8 <1]")
        if self.options.with_rocksdb:
            self.requires("rocksdb/[>=7.8 <11.9]")
        if self.options.with_postgres:
            self.requires("libpq/[>=15]")

    def validate(self) -> None:
        if self.settings.os != "Linux":
            raise ConanInvalidConfiguration("Vigil runs only on Linux")
        check_min_cppstd(self, 20)

    def layout(self) -> None:
        cmake_layout(self)

    def generate(self) -> None:
        toolchain = CMakeToolchain(self)
        toolchain.user_presets_path = False
        toolchain.cache_variables.update(
            VIGIL_BUILD_TESTS=False, VIGIL_BUILD_EXAMPLES=False, VIGIL_BUILD_TOOLS=False, VIGIL_BUILD_REDIS=False,
            VIGIL_BUILD_POSTGRES=bool(self.options.with_postgres), VIGIL_WITH_ROCKSDB=bool(self.options.with_rocksdb))
        toolchain.generate()
        CMakeDeps(self).generate()

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self) -> None:
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, pathlib.Path(self.package_folder, "licenses"))

    def package_info(self) -> None:
        # Applications get Vigil's own vigilConfig.cmake, so the targets are the same as without Conan.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/vigil"]
