# README.md beside this file says what each label is for, and tests/run which run when.

# Debian's libraries are not instrumented. That makes the sanitizers see half of what
# crosses the border; these options leave out exactly those reports, never ours.
set(sanitizer_environment
  ASAN_OPTIONS=detect_container_overflow=0:detect_stack_use_after_return=1
  UBSAN_OPTIONS=print_stacktrace=1
  TSAN_OPTIONS=ignore_noninstrumented_modules=1:second_deadlock_stack=1)

# vigil_links_edge(RESULT targets...): whether any of them reaches gRPC, protobuf or
# RocksDB, directly or not.
function(vigil_links_edge result)
  set(seen "")
  set(queue ${ARGN})
  while(queue)
    list(POP_FRONT queue target)
    if(target MATCHES "(gRPC|protobuf|RocksDB)::")
      set(${result} TRUE PARENT_SCOPE)
      return()
    endif()
    if(NOT TARGET ${target} OR target IN_LIST seen)
      continue()
    endif()
    list(APPEND seen ${target})
    get_target_property(next ${target} LINK_LIBRARIES)
    get_target_property(imported ${target} IMPORTED)
    if(next AND NOT imported)
      list(APPEND queue ${next})
    endif()
  endwhile()
  set(${result} FALSE PARENT_SCOPE)
endfunction()

# Assertions make much code that runs once: less optimization compiles it much sooner.
set(test_optimization $<IF:$<CXX_COMPILER_ID:GNU>,-Og,-O0>)
vigil_pch(vigil_test_pch <gmock/gmock.h> <gtest/gtest.h>)
target_link_libraries(vigil_test_pch PRIVATE GTest::gmock)
target_compile_options(vigil_test_pch PRIVATE ${test_optimization})

# `tests/run LABEL` builds LABEL_tests.
foreach(label IN ITEMS unit crash model simulation counts tidy cluster sweeps integration install
    lint server upgrade seeded demo package newest smoke slow exhaustive standalone)
  add_custom_target(${label}_tests)
endforeach()

# vigil_run(NAME LABELS PROGRAM arguments...): one entry of ctest.
function(vigil_run name labels program)
  add_test(NAME ${name} COMMAND ${program} ${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS "${labels}"
    TIMEOUT 900
    ENVIRONMENT "GTEST_BRIEF=1;GTEST_OUTPUT=xml:${PROJECT_BINARY_DIR}/test_cases/${name}.xml;${sanitizer_environment}")
  foreach(label IN LISTS labels)
    add_dependencies(${label}_tests ${program})
  endforeach()
endfunction()

# Tests in real time mostly wait, so two run at a time. Each holds one of these two resources,
# which tells it whether to take even or odd ports (support/process/free_port.h).
set(CTEST_RESOURCE_SPEC_FILE ${CMAKE_CURRENT_SOURCE_DIR}/support/resources.json PARENT_SCOPE)

# The tests of pure code, in which ThreadSanitizer has nothing to find.
set(tests_without_threads
  "/tests/engine/(record|tree|types)/"
  "/tests/replication/(core|protocol)/"
  "/tests/sentinel/(detection|failover|protocol|witness)/"
  "/tests/vigil/(config|metrics)/")

# vigil_test(NAME LABELS SOURCES... LINK targets...
#   [SLOW|EXHAUSTIVE|SWEEPS|CRASH|MODEL|SIMULATION patterns...] [SPLIT patterns...])
# A program of GoogleTest; SOURCES is that of vigil_sources(). A case that matches one of the
# patterns gets the first such keyword as its label, in place of LABELS. The cases of SPLIT keep
# LABELS, but form a second entry of ctest, which can run at the same time as the first.
# What needs an edge (gRPC, RocksDB) is a program of its own, so that the rest can run under
# ThreadSanitizer. PRIVATE_STORE: the program links the edges, but starts neither, because it has
# only private stores, or a testing::Group without directories.
function(vigil_test name labels)
  set(kinds SLOW EXHAUSTIVE SWEEPS CRASH MODEL SIMULATION)
  cmake_parse_arguments(ARG "PRIVATE_STORE" "EXCEPT" "LINK;SPLIT;${kinds}" ${ARGN})
  if(VIGIL_SANITIZE STREQUAL "thread" AND NOT ARG_PRIVATE_STORE)
    vigil_links_edge(edge ${ARG_LINK})
    if(edge)
      return()
    endif()
  endif()
  if(VIGIL_SANITIZE)
    set(ARG_SWEEPS "")  # the label only keeps the default of tests/run short
  endif()
  if(VIGIL_SANITIZE AND labels MATCHES "^(cluster|integration)$")
    set(ARG_SLOW "")  # not labelled "smoke": no case of it runs with a sanitizer
  endif()
  if(VIGIL_SANITIZE STREQUAL "thread")
    string(JOIN "|" ARG_EXCEPT ${ARG_EXCEPT} ${tests_without_threads})
  endif()
  vigil_program(${name} ${ARG_UNPARSED_ARGUMENTS} EXCEPT ${ARG_EXCEPT} PCH vigil_test_pch
    LINK ${ARG_LINK} GTest::gmock GTest::gtest_main)
  target_compile_definitions(${name} PRIVATE VIGIL_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  set(entries ${name})
  set(taken "")
  foreach(kind IN LISTS kinds)
    if(ARG_${kind})
      string(TOLOWER ${kind} label)
      list(JOIN ARG_${kind} ":" patterns)
      vigil_run(${name}.${label} ${label} ${name} --gtest_filter=${patterns}-${taken})
      list(APPEND entries ${name}.${label})
      string(APPEND taken "${patterns}:")
    endif()
  endforeach()
  set(main_entries ${name})
  if(ARG_SPLIT)
    list(JOIN ARG_SPLIT ":" patterns)
    vigil_run(${name}.split "${labels}" ${name} --gtest_filter=${patterns}-${taken})
    list(APPEND main_entries ${name}.split)
    string(APPEND taken "${patterns}:")
  endif()
  vigil_run(${name} "${labels}" ${name} --gtest_filter=-${taken})
  if(labels MATCHES "cluster|integration")
    # The slow cases fill disks and memory, and measure them.
    set_tests_properties(${entries} PROPERTIES RUN_SERIAL TRUE)
    set_tests_properties(${main_entries} PROPERTIES RUN_SERIAL FALSE RESOURCE_GROUPS ports:1)
  endif()
endfunction()

foreach(folder IN ITEMS support engine replication sentinel vigil simulation benchmarks)
  add_subdirectory(${folder})
endforeach()
if(NOT VIGIL_SANITIZE STREQUAL "thread")
  add_subdirectory(allocation)
  add_subdirectory(model)
endif()
if(VIGIL_BUILD_REDIS)
  add_subdirectory(vigil/redis)
endif()
if(TARGET vigil-server)
  add_subdirectory(vigil/server)
  if(NOT VIGIL_SANITIZE STREQUAL "thread")
    add_subdirectory(fuzz)
  endif()
endif()
if(VIGIL_BUILD_EXAMPLES AND VIGIL_BUILD_TOOLS)
  add_subdirectory(cluster)  # drives the example programs, and vigil-cli
  if(VIGIL_BUILD_REDIS)
    add_subdirectory(server)
  endif()
endif()
if(VIGIL_BUILD_EXAMPLES)
  # For a tree in which nothing else is built. It fails if a write is lost.
  vigil_run(demo demo three_node_demo --plain --rounds=2 --round-time=1s)
  set_tests_properties(demo PROPERTIES RESOURCE_GROUPS ports:1)
endif()
if(NOT VIGIL_SANITIZE)
  add_subdirectory(tidy)
  add_subdirectory(install)
  if(TARGET vigil_c)
    add_subdirectory(python)
  endif()
  if(VIGIL_BUILD_REDIS)
    add_subdirectory(counts)
  endif()
  if(TARGET chaos)
    add_subdirectory(seeded)
  endif()
endif()
