# A Conan profile that takes the compiler and all dependencies from Debian 12 (.ci/setup build).
include(default)

[settings]
compiler.cppstd=20

[platform_requires]
abseil/20220623.1
grpc/1.51.1
libpq/15
openssl/3.0
protobuf/3.21.12
rocksdb/7.8.3
xxhash/0.8.1

[conf]
tools.cmake.cmaketoolchain:generator=Ninja
