# Finds the libraries that Vigil needs. An application brings its own versions; .ci/ lists the
# oldest and the newest that are tested.

find_package(Threads REQUIRED)

# gRPC needs Abseil and Protobuf to be loaded before it. They are required only after the check of
# gRPC, because installing a suitable gRPC brings both.
find_package(absl CONFIG QUIET)
# Newer versions need their own config file, which knows their Abseil. Debian 12 ships none.
find_package(Protobuf CONFIG QUIET)
if(Protobuf_FOUND)
  set(VIGIL_PROTOBUF_MODE CONFIG)
else()
  set(VIGIL_PROTOBUF_MODE MODULE)
  find_package(Protobuf MODULE QUIET)
endif()
find_package(gRPC CONFIG QUIET)
set(grpc_advice "Debian 12, Debian 13 and conda-forge have a suitable gRPC: see docs/installing.md.")
if(NOT gRPC_FOUND)
  message(FATAL_ERROR "Vigil needs gRPC 1.51 or later, but found no usable gRPCConfig.cmake. "
    "${grpc_advice} ${gRPC_NOT_FOUND_MESSAGE}")
elseif(gRPC_VERSION AND gRPC_VERSION VERSION_LESS 1.51)
  message(FATAL_ERROR
    "Vigil needs gRPC 1.51 or later, but ${gRPC_DIR} has ${gRPC_VERSION}. ${grpc_advice}")
endif()
if(NOT absl_FOUND)
  find_package(absl CONFIG REQUIRED)
endif()
if(NOT Protobuf_FOUND)
  find_package(Protobuf MODULE REQUIRED)
endif()

find_package(OpenSSL REQUIRED)
find_path(VIGIL_XXHASH_INCLUDE xxhash.h REQUIRED)

if(VIGIL_WITH_ROCKSDB)
  find_package(RocksDB CONFIG REQUIRED)
  # engine/rocksdb/wal reads RocksDB's logs itself. Widen the range only after the tests with the
  # label `crash` have passed with that version.
  # The override names one version, so that it does not outlast the next update.
  set(VIGIL_TESTED_ROCKSDB "" CACHE STRING "A version of RocksDB to accept beyond the known range")
  if((RocksDB_VERSION VERSION_LESS 7.8 OR RocksDB_VERSION VERSION_GREATER_EQUAL 11.9)
      AND NOT (VIGIL_TESTED_ROCKSDB AND RocksDB_VERSION VERSION_EQUAL VIGIL_TESTED_ROCKSDB))
    message(FATAL_ERROR
      "Vigil needs RocksDB 7.8 to 11.8, but ${RocksDB_DIR} has ${RocksDB_VERSION}. Vigil reads "
      "RocksDB's write-ahead log after a crash, and might lose data with a format that it does not "
      "know. Point RocksDB_DIR or CMAKE_PREFIX_PATH to a version in that range. Or set "
      "-DVIGIL_TESTED_ROCKSDB=${RocksDB_VERSION}, and make sure that "
      "`ctest -L 'crash|sweeps'` passes.")
  endif()
  if(TARGET RocksDB::rocksdb-shared)
    set(VIGIL_ROCKSDB RocksDB::rocksdb-shared)
  else()
    set(VIGIL_ROCKSDB RocksDB::rocksdb)
  endif()
endif()

if(VIGIL_BUILD_REDIS AND VIGIL_BUILD_LUA)
  # Lua must be compiled as C++, so that its errors run destructors.
  find_path(VIGIL_LUA_INCLUDE lua5.1/lua.hpp)
  find_library(VIGIL_LUA_ARCHIVE liblua5.1-c++.a)
  find_library(VIGIL_LUA_CJSON_ARCHIVE liblua5.1-cjson.a)
  find_library(VIGIL_LUA_BITOP_ARCHIVE liblua5.1-bitop.a)
  if(NOT (VIGIL_LUA_INCLUDE AND VIGIL_LUA_ARCHIVE AND VIGIL_LUA_CJSON_ARCHIVE
          AND VIGIL_LUA_BITOP_ARCHIVE))
    message(WARNING "Vigil is built without scripts, so its Redis port refuses EVAL and FCALL. "
      "Scripts need Lua 5.1 compiled as C++, with cjson and bit (Debian: liblua5.1-0-dev "
      "lua-cjson-dev lua-bitop-dev). Set VIGIL_BUILD_LUA=OFF to silence this warning.")
    # The cached option stays on, so the next run of CMake looks for Lua again.
    set(VIGIL_BUILD_LUA OFF)
  endif()
endif()
