# The benchmarks: one program a suite. README.md beside this file says how to run them.

# What needs no node and no peer. Its tests are always built with the others.
add_library(vigil_benchmark_parts STATIC
  report.cc
  row.cc
  table.cc
  trace.cc
  workload.cc
  zipf.cc)
target_include_directories(vigil_benchmark_parts PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(vigil_benchmark_parts
  PUBLIC absl::function_ref absl::strings absl::str_format
  PRIVATE vigil_warnings)
if(VIGIL_BUILD_TESTS)
  vigil_test(benchmark_parts_test unit
    SOURCES row_test.cc workload_test.cc
    LINK vigil_benchmark_parts)
endif()
# The programs are built with the tests, too, so that they do not rot: without sanitizers,
# which would only measure themselves.
if(NOT VIGIL_BUILD_BENCHMARKS AND (NOT VIGIL_BUILD_TESTS OR VIGIL_SANITIZE))
  return()
endif()

if(NOT VIGIL_BUILD_BENCHMARKS)
  set_directory_properties(PROPERTIES EXCLUDE_FROM_ALL ON)  # `tests/run all` builds them
endif()

find_package(benchmark CONFIG REQUIRED)

# Peers that may be missing: what stands in for them says so when it runs.
find_package(TBB CONFIG QUIET)
find_path(VIGIL_HIREDIS_INCLUDE hiredis/hiredis.h)
find_library(VIGIL_HIREDIS_LIBRARY hiredis)

# What all suites share.
add_library(vigil_benchmark STATIC
  isolated.cc
  ours.cc
  runner.cc
  peers/rocksdb_map.cc)
target_link_libraries(vigil_benchmark
  PUBLIC vigil_benchmark_parts vigil::vigil benchmark::benchmark
    absl::flat_hash_map absl::hash absl::synchronization
  PRIVATE RocksDB::rocksdb-shared vigil_warnings)

if(TBB_FOUND)
  target_sources(vigil_benchmark PRIVATE peers/tbb_map.cc)
  target_link_libraries(vigil_benchmark PRIVATE TBB::tbb)
else()
  message(STATUS "Benchmarks: no TBB, its rows will be left out")
  target_sources(vigil_benchmark PRIVATE peers/tbb_map_absent.cc)
endif()
if(VIGIL_HIREDIS_INCLUDE AND VIGIL_HIREDIS_LIBRARY)
  target_sources(vigil_benchmark PRIVATE peers/redis.cc)
  target_include_directories(vigil_benchmark PRIVATE ${VIGIL_HIREDIS_INCLUDE})
  target_link_libraries(vigil_benchmark PRIVATE ${VIGIL_HIREDIS_LIBRARY})
else()
  message(STATUS "Benchmarks: no hiredis, the rows against Redis will be left out")
  target_sources(vigil_benchmark PRIVATE peers/redis_absent.cc)
endif()

add_executable(engine_benchmark
  engine_main.cc
  rows_disk.cc
  rows_expiry.cc
  rows_get.cc
  rows_hit_ratio.cc
  rows_idle.cc
  rows_memory.cc
  rows_redis.cc
  rows_set.cc)
target_link_libraries(engine_benchmark PRIVATE vigil_benchmark vigil_warnings)
if(VIGIL_BUILD_TESTS)
  # That a suite runs, from its command line to its table. A node has a real port.
  vigil_run(engine_benchmark_quick slow engine_benchmark --quick --row getmany)
  set_tests_properties(engine_benchmark_quick PROPERTIES RUN_SERIAL TRUE)
endif()

# Its members are processes, which are started and spoken to as the demo does.
if(VIGIL_BUILD_EXAMPLES)
  add_library(vigil_benchmark_member STATIC
    member_options.cc)
  target_link_libraries(vigil_benchmark_member
    PUBLIC vigil_demo_parts vigil::vigil
    PRIVATE vigil_warnings)

  add_executable(benchmark_member
    member_main.cc
    member_writer.cc)
  target_link_libraries(benchmark_member PRIVATE vigil_benchmark vigil_benchmark_member
    vigil_warnings)

  add_executable(replication_benchmark
    ../cluster/chaos/namespaces.cc
    ../cluster/chaos/sandbox.cc
    ../cluster/chaos/tool.cc
    member_process.cc
    peers/grpc_echo.cc
    replicated.cc
    replication_main.cc
    rows_cut.cc
    rows_full_sync.cc
    rows_quorum.cc
    rows_rewind.cc
    rows_stream.cc)
  target_link_libraries(replication_benchmark PRIVATE vigil_benchmark
    vigil_benchmark_member vigil_proto gRPC::grpc++ vigil_warnings)
  add_dependencies(replication_benchmark benchmark_member)
  if(VIGIL_BUILD_TESTS)
    vigil_run(replication_benchmark_quick slow replication_benchmark --quick)
    set_tests_properties(replication_benchmark_quick PROPERTIES RUN_SERIAL TRUE)
  endif()
endif()
