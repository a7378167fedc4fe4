# Everything but a main: the group, what goes wrong, what must hold.
add_library(vigil_simulation STATIC
  calls.cc
  clients.cc
  disk_worker.cc
  feed.cc
  forward_calls.cc
  forward_path.cc
  log_tree.cc
  member.cc
  process.cc
  read_path.cc
  serve_path.cc
  simulation.cc
  streams.cc
  subscribers.cc
  watcher.cc
  weather.cc
  write_path.cc)
# Its using-directive is not meant for the other files.
set_source_files_properties(member.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(vigil_simulation
  PUBLIC vigil_front vigil_sentinel
  PRIVATE vigil_warnings)

add_executable(simulation_run simulation_main.cc no_bugs.cc)
target_link_libraries(simulation_run PRIVATE vigil_simulation vigil_warnings)

# The optimised tree of the benchmarks has only that program, for long runs.
if(NOT VIGIL_BUILD_TESTS)
  return()
endif()

vigil_test(simulation_test simulation
  SOURCES checkers_test.cc simulation_test.cc
  LINK vigil_simulation)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
set_tests_properties(simulation_test PROPERTIES PROCESSORS ${cores})  # each_seed.h

# What follows runs without sanitizers only: simulation_test has the same code under them.
if(VIGIL_SANITIZE)
  return()
endif()

# Two processes, so that what depends on addresses or on a process' own hash differs.
add_test(NAME simulation_repeats COMMAND bash -c
  [=[one=$("$0" --seeds 100 --weather tiny_logs) &&
     two=$("$0" --seeds 100 --weather tiny_logs) && echo "$one" && [ "$one" = "$two" ]]=]
  $<TARGET_FILE:simulation_run>)
set_tests_properties(simulation_repeats PROPERTIES LABELS simulation TIMEOUT 600
  PROCESSORS ${cores}
  ENVIRONMENT "${sanitizer_environment}")

# The same with the bugs of bugs.txt, each a choice at run time. Copies of the sources
# concerned are linked as objects: what they define is not looked for in the libraries.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(bugs ${CMAKE_CURRENT_SOURCE_DIR}/bugs.txt)
set(seeded ${CMAKE_CURRENT_BINARY_DIR}/seeded)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${bugs})
file(STRINGS ${bugs} paths REGEX "^--- ")
list(TRANSFORM paths REPLACE "^--- " "")
list(REMOVE_DUPLICATES paths)
set(originals ${paths})
set(copies ${paths})
list(TRANSFORM originals PREPEND ${PROJECT_SOURCE_DIR}/)
list(TRANSFORM copies PREPEND ${seeded}/)
add_custom_command(
  OUTPUT ${seeded}/stamp
  BYPRODUCTS ${copies} ${seeded}/seeded_bugs.cc
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/seed_bugs.py
    ${PROJECT_SOURCE_DIR} ${bugs} ${seeded}
  DEPENDS seed_bugs.py ${bugs} ${originals}
  COMMENT "Seeding bugs"
  VERBATIM)
add_custom_target(vigil_seed_bugs DEPENDS ${seeded}/stamp)
set_source_files_properties(${copies} ${seeded}/seeded_bugs.cc PROPERTIES GENERATED TRUE)

add_library(vigil_seeded OBJECT ${copies} ${seeded}/seeded_bugs.cc)
add_dependencies(vigil_seeded vigil_seed_bugs)
target_link_libraries(vigil_seeded
  PUBLIC vigil_front vigil_sentinel
  PRIVATE absl::cord vigil_warnings)
target_include_directories(vigil_seeded PRIVATE ${VIGIL_XXHASH_INCLUDE})

add_executable(simulation_seeded simulation_main.cc)
target_link_libraries(simulation_seeded PRIVATE
  vigil_seeded vigil_simulation vigil_warnings)

vigil_test(simulation_seeded_test simulation
  SOURCES simulation_seeded_test.cc
  LINK vigil_seeded vigil_simulation)

add_custom_target(simulation_tests
  DEPENDS simulation_run simulation_test simulation_seeded_test)
