# Rules of the sources that no compiler knows.
function(tidy_test name)
  add_test(NAME tidy.${name} COMMAND ${ARGN})
  set_tests_properties(tidy.${name} PROPERTIES LABELS tidy TIMEOUT 600
    ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endfunction()

set(tidy ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py ${PROJECT_SOURCE_DIR})
tidy_test(rules ${tidy})
tidy_test(rules_find_seeded_violations
  ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy_test.py)

# Another version formats a little differently: only this one decides.
find_program(VIGIL_CLANG_FORMAT NAMES clang-format-14 clang-format)
set(version "none")
if(VIGIL_CLANG_FORMAT)
  execute_process(COMMAND ${VIGIL_CLANG_FORMAT} --version OUTPUT_VARIABLE version)
endif()
if(version MATCHES "version 14\\.")
  tidy_test(format ${tidy} --clang-format ${VIGIL_CLANG_FORMAT})
else()
  tidy_test(format ${CMAKE_COMMAND} -E echo "skipped: it needs clang-format 14")
  set_tests_properties(tidy.format PROPERTIES SKIP_REGULAR_EXPRESSION "skipped")
endif()

# Debian's mypy and pyflakes are for Debian's Python.
find_program(VIGIL_PYTHON_WITH_LINTERS python3 HINTS /usr/bin NO_CMAKE_PATH REQUIRED)
tidy_test(lint ${VIGIL_PYTHON_WITH_LINTERS} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py)
tidy_test(lint_finds_seeded_faults
  ${VIGIL_PYTHON_WITH_LINTERS} ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
set_tests_properties(tidy.lint tidy.lint_finds_seeded_faults PROPERTIES LABELS lint)
set_tests_properties(tidy.lint PROPERTIES TIMEOUT 3600 RUN_SERIAL TRUE)  # It uses every core.

# Each header, and each source file of the library, compiles alone: the unity build and the
# precompiled header hide a missing include. Built when the test runs. A header that its own
# source file includes first has been compiled alone with that, and is left out.
function(tidy_alone target)
  set(sources "")
  foreach(file IN LISTS ARGN)
    string(MAKE_C_IDENTIFIER ${file} name)
    set(source ${CMAKE_CURRENT_BINARY_DIR}/alone/${name}.cc)
    file(CONFIGURE OUTPUT ${source} CONTENT "#include \"${file}\"\n" @ONLY)
    if(file MATCHES "/lua/")
      if(NOT TARGET vigil_lua)
        continue()
      endif()
      set_source_files_properties(${source} PROPERTIES
        INCLUDE_DIRECTORIES ${VIGIL_LUA_INCLUDE}/lua5.1)
    endif()
    list(APPEND sources ${source})
  endforeach()
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${sources})
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  get_property(layers GLOBAL PROPERTY VIGIL_LAYERS)
  target_link_libraries(${target} PRIVATE ${layers} vigil_warnings GTest::gmock)
  # Nothing runs it: quick to compile is all that counts.
  target_compile_options(${target} PRIVATE -O0 -g0)
  target_compile_definitions(${target} PRIVATE VIGIL_VERSION="" VIGIL_SOURCE_DIR="")
  target_include_directories(${target} PRIVATE ${VIGIL_XXHASH_INCLUDE})
  target_include_directories(${target} SYSTEM PRIVATE ${VIGIL_ASIO_INCLUDE})
  tidy_test(${target} ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target ${target})
  # Two Ninjas in one tree would trip over each other.
  set_tests_properties(tidy.${target} PROPERTIES LABELS standalone TIMEOUT 3600 RUN_SERIAL TRUE)
endfunction()

file(GLOB_RECURSE headers CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}
  ${PROJECT_SOURCE_DIR}/engine/*.h ${PROJECT_SOURCE_DIR}/replication/*.h
  ${PROJECT_SOURCE_DIR}/sentinel/*.h ${PROJECT_SOURCE_DIR}/vigil/*.h
  ${PROJECT_SOURCE_DIR}/tests/*.h ${PROJECT_SOURCE_DIR}/examples/*.h)
list(FILTER headers EXCLUDE REGEX "/testdata/")
foreach(header IN LISTS headers)
  string(REGEX REPLACE "\\.h$" ".cc" source ${PROJECT_SOURCE_DIR}/${header})
  if(EXISTS ${source} AND NOT header MATCHES "^(tests|examples)/")
    file(STRINGS ${source} first LIMIT_COUNT 1 REGEX "^#include")
    if(first STREQUAL "#include \"${header}\"")
      list(REMOVE_ITEM headers ${header})
    endif()
  endif()
endforeach()
file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}
  ${PROJECT_SOURCE_DIR}/engine/*.cc ${PROJECT_SOURCE_DIR}/replication/*.cc
  ${PROJECT_SOURCE_DIR}/sentinel/*.cc ${PROJECT_SOURCE_DIR}/vigil/*.cc)
tidy_alone(files_alone ${headers} ${sources})
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/alone/vigil_cli_main_cc.cc PROPERTIES
  COMPILE_DEFINITIONS VIGIL_HAS_REDIS=1)
tidy_alone(header_not_alone_is_found tests/tidy/testdata/not_alone.h)
set_tests_properties(tidy.header_not_alone_is_found PROPERTIES
  PASS_REGULAR_EXPRESSION "not_alone.h:5.*std")
