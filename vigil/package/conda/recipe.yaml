# The conda package, for rattler-build. See docs/installing.md.
package:
  name: vigil
  version: 0.9.0

source:
  path: ../../..

build:
  skip: not linux
  # conda-forge has neither cjson nor a Lua compiled as C++.
  script: |
    cmake -S . -B build -G Ninja $CMAKE_ARGS -DCMAKE_BUILD_TYPE=Release -DBUILD_SHARED_LIBS=ON \
      -DVIGIL_BUILD_TESTS=OFF -DVIGIL_BUILD_EXAMPLES=OFF -DVIGIL_BUILD_LUA=OFF
    cmake --build build --parallel "$CPU_COUNT"
    cmake --install build

requirements:
  build:
    - ${{ compiler('cxx') }}
    - ${{ stdlib('c') }}
    - cmake >=3.25
    - gzip
    - ninja
  host:
    - asio
    - cli11
    - libabseil
    - libgrpc >=1.51
    - libpq
    - libprotobuf
    - openssl
    - rocksdb >=7.8,<11.9
    - xxhash
    - zlib
  run_exports:
    # Before 1.0 a new minor version may change the interface.
    - ${{ pin_subpackage('vigil', upper_bound='x.x') }}

tests:
  - script: vigil-cli --version

about:
  summary: "Embedded, replicated, in-memory key-value store: Redis with Sentinel, as a library"
  license: Apache-2.0
  license_file: LICENSE
