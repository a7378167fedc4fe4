# Everything but a main: the group, what goes wrong, what must hold.
vigil_library(vigil_simulation SOURCES simulation.cc */*.cc EXCEPT "_test.cc$"
  LINK vigil_memory_storage vigil_front vigil_sentinel)
# Its using-directive is not meant for the other files.
set_source_files_properties(node/member.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

vigil_program(simulation_run SOURCES simulation_main.cc no_bugs.cc LINK vigil_simulation)

# The optimised tree of the benchmarks has only that program, for long runs.
if(NOT VIGIL_BUILD_TESTS)
  return()
endif()

vigil_test(simulation_test simulation
  SOURCES simulation_test.cc checks/*_test.cc
  LINK vigil_simulation
  SLOW Simulation.KeepsTheInvariantsWithMoreSeeds)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
set_tests_properties(simulation_test PROPERTIES PROCESSORS ${cores})  # each_seed.h

# What follows runs without sanitizers only: simulation_test has the same code under them.
if(VIGIL_SANITIZE)
  return()
endif()

# Two processes, so that what depends on addresses or on a process' own hash differs.
add_test(NAME simulation_repeats COMMAND bash -c
  [=[one=$("$0" --seeds 100 --faults tiny_logs) &&
     two=$("$0" --seeds 100 --faults tiny_logs) && echo "$one" && [ "$one" = "$two" ]]=]
  $<TARGET_FILE:simulation_run>)
set_tests_properties(simulation_repeats PROPERTIES LABELS simulation TIMEOUT 600
  PROCESSORS ${cores})
add_dependencies(simulation_tests simulation_run)

# The same with the bugs of bugs.txt, each a choice at run time. Each folder that has a bug is
# copied and linked as objects: what they define is not looked for in the libraries.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(bugs ${CMAKE_CURRENT_SOURCE_DIR}/bugs.txt)
set(seeded ${CMAKE_CURRENT_BINARY_DIR}/seeded)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${bugs})
file(STRINGS ${bugs} paths REGEX "^--- ")
list(TRANSFORM paths REPLACE "^--- " "")
list(REMOVE_DUPLICATES paths)
list(TRANSFORM paths PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
list(TRANSFORM paths PREPEND ${seeded}/ OUTPUT_VARIABLE copies)
add_custom_command(
  OUTPUT ${seeded}/stamp
  BYPRODUCTS ${copies} ${seeded}/seeded_bugs.cc
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/seed_bugs.py
    ${PROJECT_SOURCE_DIR} ${bugs} ${seeded}
  DEPENDS seed_bugs.py ${bugs} ${originals}
  COMMENT "Seeding bugs"
  VERBATIM)
# In every build, so that a bug whose place has changed is noticed at once.
add_custom_target(vigil_seed_bugs ALL DEPENDS ${seeded}/stamp)
add_dependencies(simulation_tests vigil_seed_bugs)

list(TRANSFORM originals REPLACE "[^/]+$" "*.cc" OUTPUT_VARIABLE folders)
list(REMOVE_DUPLICATES folders)
file(GLOB neighbours CONFIGURE_DEPENDS ${folders})
list(FILTER neighbours EXCLUDE REGEX "${VIGIL_GRPC_FILES}|/tests/support/")
list(REMOVE_ITEM neighbours ${originals})
add_library(vigil_seeded OBJECT EXCLUDE_FROM_ALL ${copies} ${neighbours} ${seeded}/seeded_bugs.cc)
foreach(source IN LISTS copies neighbours)
  cmake_path(GET source PARENT_PATH folder)
  cmake_path(GET folder FILENAME folder)
  set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${folder})
endforeach()
set_target_properties(vigil_seeded PROPERTIES UNITY_BUILD_MODE GROUP)
target_precompile_headers(vigil_seeded REUSE_FROM vigil_pch)
add_dependencies(vigil_seeded vigil_seed_bugs)
target_link_libraries(vigil_seeded PUBLIC vigil_simulation PRIVATE vigil_warnings)
target_include_directories(vigil_seeded PRIVATE ${VIGIL_XXHASH_INCLUDE})

vigil_program(simulation_seeded SOURCES simulation_main.cc LINK vigil_seeded)
vigil_test(simulation_seeded_test slow SOURCES simulation_seeded_test.cc LINK vigil_seeded)
set_target_properties(simulation_seeded simulation_seeded_test PROPERTIES EXCLUDE_FROM_ALL ON)
