# The benchmarks: one program a suite. README.md beside this file says how to run them.

# What needs no node and no peer. Its tests are always built with the others.
vigil_library(vigil_benchmark_harness SOURCES harness/*.cc EXCEPT "_test.cc$" LINK vigil_process)
if(VIGIL_BUILD_TESTS AND NOT VIGIL_SANITIZE STREQUAL "thread")
  vigil_test(benchmark_parts_test unit SOURCES harness/*_test.cc LINK vigil_benchmark_harness)
endif()

if(NOT VIGIL_BUILD_BENCHMARKS)
  # `tests/run all` builds the programs, so that they do not rot. Not with sanitizers, which
  # would only measure themselves.
  if(VIGIL_SANITIZE)
    return()
  endif()
  set_directory_properties(PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

find_package(benchmark CONFIG REQUIRED)

# Vigil and its peers. Where one is missing, its *_absent.cc says so at run time.
vigil_library(vigil_benchmark SOURCES ours.cc peers/rocksdb_map.cc
  LINK vigil_benchmark_harness vigil_node_process benchmark::benchmark ${VIGIL_ROCKSDB}
    absl::flat_hash_map absl::hash)
find_package(TBB CONFIG QUIET)
if(TBB_FOUND)
  target_sources(vigil_benchmark PRIVATE peers/tbb_map.cc)
  target_link_libraries(vigil_benchmark PRIVATE TBB::tbb)
else()
  message(STATUS "Benchmarks: no TBB, its rows will be left out")
  target_sources(vigil_benchmark PRIVATE peers/tbb_map_absent.cc)
endif()
find_path(VIGIL_HIREDIS_INCLUDE hiredis/hiredis.h)
find_library(VIGIL_HIREDIS_LIBRARY hiredis)
if(VIGIL_HIREDIS_INCLUDE AND VIGIL_HIREDIS_LIBRARY)
  target_sources(vigil_benchmark PRIVATE peers/redis.cc)
  target_include_directories(vigil_benchmark PRIVATE ${VIGIL_HIREDIS_INCLUDE})
  target_link_libraries(vigil_benchmark PRIVATE ${VIGIL_HIREDIS_LIBRARY})
else()
  message(STATUS "Benchmarks: no hiredis, the rows against Redis will be left out")
  target_sources(vigil_benchmark PRIVATE peers/redis_absent.cc)
endif()

vigil_program(engine_benchmark SOURCES rows/engine_*.cc LINK vigil_benchmark protobuf::libprotobuf)

vigil_program(replication_benchmark
  SOURCES rows/replication_*.cc member_process.cc replicated.cc peers/grpc_echo.cc
    peers/etcd_group.cc
  LINK vigil_benchmark vigil_recipes vigil_proto gRPC::grpc++)
vigil_program(benchmark_member SOURCES member_main.cc member_writer.cc LINK vigil_benchmark)
add_dependencies(replication_benchmark benchmark_member)

if(VIGIL_HIREDIS_INCLUDE AND VIGIL_HIREDIS_LIBRARY)
  vigil_program(benchmark_replica SOURCES service/replica_main.cc service/*_cache.cc
    LINK vigil_benchmark protobuf::libprotobuf ${VIGIL_HIREDIS_LIBRARY})
  target_include_directories(benchmark_replica PRIVATE ${VIGIL_HIREDIS_INCLUDE})
  vigil_program(cache_benchmark SOURCES rows/cache_*.cc service/fleet.cc LINK vigil_benchmark)
  add_dependencies(cache_benchmark benchmark_replica)
  target_compile_definitions(cache_benchmark PRIVATE
    VIGIL_REPLICA_BINARY="$<TARGET_FILE:benchmark_replica>")
  if(VIGIL_BUILD_TESTS)
    vigil_run(cache_benchmark_quick slow cache_benchmark --quick)
    set_tests_properties(cache_benchmark_quick PROPERTIES RUN_SERIAL TRUE)
  endif()
endif()

# It runs the demo, and so needs no node itself.
if(VIGIL_BUILD_EXAMPLES)
  vigil_program(failover_benchmark SOURCES rows/failover_*.cc LINK vigil_benchmark_harness)
  if(VIGIL_HIREDIS_INCLUDE AND VIGIL_HIREDIS_LIBRARY)
    target_sources(failover_benchmark PRIVATE peers/redis_sentinel.cc)
    target_include_directories(failover_benchmark PRIVATE ${VIGIL_HIREDIS_INCLUDE})
    target_link_libraries(failover_benchmark PRIVATE ${VIGIL_HIREDIS_LIBRARY})
  else()
    target_sources(failover_benchmark PRIVATE peers/redis_sentinel_absent.cc)
  endif()
  add_dependencies(failover_benchmark three_node_demo)
  target_compile_definitions(failover_benchmark PRIVATE
    VIGIL_DEMO_BINARY="$<TARGET_FILE:three_node_demo>")
  if(VIGIL_BUILD_TESTS)
    vigil_run(failover_benchmark_quick slow failover_benchmark --quick --row sigkill)
  endif()
endif()

# It runs programs, too. Debian's python3-redis is for Debian's Python.
if(TARGET vigil-server)
  find_program(VIGIL_PYTHON_WITH_REDIS python3 HINTS /usr/bin NO_CMAKE_PATH REQUIRED)
  vigil_program(redis_benchmark SOURCES rows/redis_*.cc server_group.cc
    LINK vigil_benchmark_harness)
  add_dependencies(redis_benchmark vigil-server)
  target_compile_definitions(redis_benchmark PRIVATE
    VIGIL_SERVER_BINARY="$<TARGET_FILE:vigil-server>" VIGIL_PYTHON="${VIGIL_PYTHON_WITH_REDIS}"
    VIGIL_FAILOVER_SCRIPT="${CMAKE_CURRENT_SOURCE_DIR}/rows/redis_failover.py")
  vigil_program(collections_benchmark SOURCES rows/collections_*.cc server_group.cc
    LINK vigil_benchmark)
  add_dependencies(collections_benchmark vigil-server)
  target_compile_definitions(collections_benchmark PRIVATE
    VIGIL_SERVER_BINARY="$<TARGET_FILE:vigil-server>")
  if(VIGIL_BUILD_TESTS)
    vigil_run(collections_benchmark_quick slow collections_benchmark --quick)
    set_tests_properties(collections_benchmark_quick PROPERTIES RUN_SERIAL TRUE)
    vigil_run(redis_benchmark_quick slow redis_benchmark --quick)
  endif()
endif()

if(TARGET vigil_c AND TARGET vigil-server)
  vigil_program(features_benchmark SOURCES rows/features_*.cc member_process.cc replicated.cc
    LINK vigil_benchmark vigil_recipes vigil_redis vigil_testing)
  vigil_program(benchmark_c SOURCES c_main.cc LINK vigil_benchmark_harness vigil_c)
  add_dependencies(features_benchmark benchmark_member benchmark_c vigil-host)
  target_compile_definitions(features_benchmark PRIVATE
    VIGIL_C_BINARY="$<TARGET_FILE:benchmark_c>"
    VIGIL_C_LIBRARY="$<TARGET_FILE:vigil_c>" VIGIL_PYTHON="${VIGIL_PYTHON_WITH_REDIS}"
    VIGIL_FEATURES_SCRIPT="${CMAKE_CURRENT_SOURCE_DIR}/rows/features_python.py")
  if(VIGIL_BUILD_TESTS)
    vigil_run(features_benchmark_quick slow features_benchmark --quick)
  endif()
endif()

if(VIGIL_BUILD_TESTS)
  # That a suite runs, from its command line to its table.
  vigil_run(engine_benchmark_quick slow engine_benchmark --quick --row getmany)
  vigil_run(replication_benchmark_quick slow replication_benchmark --quick)
  set_tests_properties(engine_benchmark_quick replication_benchmark_quick
    PROPERTIES RUN_SERIAL TRUE)
endif()
