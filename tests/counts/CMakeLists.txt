# What one call costs, by callgrind. The bounds hold for one compiler and one processor.
find_path(VIGIL_VALGRIND_INCLUDE valgrind/callgrind.h)
if(NOT VIGIL_VALGRIND_INCLUDE OR NOT CMAKE_BUILD_TYPE MATCHES "^(Dev|Release)$" OR NOT
    "${CMAKE_CXX_COMPILER_ID} ${CMAKE_SYSTEM_PROCESSOR} ${CMAKE_CXX_COMPILER_VERSION}"
    MATCHES "^GNU x86_64 12\\.")
  add_test(NAME counts COMMAND ${CMAKE_COMMAND} -E echo "skipped: it needs valgrind and g++ 12")
  set_tests_properties(counts PROPERTIES LABELS counts SKIP_REGULAR_EXPRESSION "skipped")
  return()
endif()

vigil_program(counted_operations SOURCES operations.cc other_hits.cc
  LINK vigil_redis_parts vigil_recipes vigil_node vigil_process)
# g++ -O1 inlines a function only if its file calls it once. In one file with the others, a new row
# would thus change the counts of the old rows.
set_target_properties(counted_operations PROPERTIES UNITY_BUILD OFF)
target_link_options(counted_operations PRIVATE LINKER:--wrap=_ZN5vigil16RandomFromSystemEv)
if(VIGIL_BUILD_TESTS)
  add_dependencies(counts_tests counted_operations)
endif()
add_test(NAME counts COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/counts.py
  $<TARGET_FILE:counted_operations> ${CMAKE_BUILD_TYPE})
set_tests_properties(counts PROPERTIES LABELS counts TIMEOUT 600 RESOURCE_GROUPS ports:1)
