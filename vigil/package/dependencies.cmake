# Finds the libraries that Vigil needs. An application brings its own versions; .ci/ lists the
# oldest and the newest that are tested.

find_package(Threads REQUIRED)
find_package(absl CONFIG REQUIRED)
# Newer versions need their own config file, which knows their Abseil. Debian 12 ships none.
find_package(Protobuf CONFIG QUIET)
if(Protobuf_FOUND)
  set(VIGIL_PROTOBUF_MODE CONFIG)
else()
  set(VIGIL_PROTOBUF_MODE MODULE)
  find_package(Protobuf MODULE REQUIRED)
endif()
find_package(gRPC CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)
find_path(VIGIL_XXHASH_INCLUDE xxhash.h REQUIRED)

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
