cmake_minimum_required(VERSION 3.25)
project(vigil VERSION 0.5.0 LANGUAGES CXX
  DESCRIPTION "Embedded, replicated, in-memory key-value store: Redis with Sentinel, as a library")

option(VIGIL_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(VIGIL_BUILD_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(VIGIL_BUILD_TOOLS "Build vigil-cli and vigil-server; needs CLI11" ${PROJECT_IS_TOP_LEVEL})
option(VIGIL_BUILD_REDIS "Build vigil::redis; needs asio" ${PROJECT_IS_TOP_LEVEL})
option(VIGIL_BUILD_LUA "Give vigil::redis scripts; needs Lua 5.1 with cjson and bit" ON)
option(VIGIL_BUILD_BENCHMARKS "Build the benchmarks" OFF)
option(VIGIL_INSTALL "Add the install rules" ${PROJECT_IS_TOP_LEVEL})
option(VIGIL_HARDEN "Build with Debian's hardening flags; needs an optimised build" OFF)
option(VIGIL_FUZZ "Build the fuzz targets for libFuzzer; needs clang" OFF)
set(VIGIL_SANITIZE "" CACHE STRING "Sanitizers for everything: address,undefined or thread")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE Release)
endif()
# Dev: fast enough for real tests, quick to compile, asserts on, stacks with names.
# A sanitizer's report has line numbers, too.
if(VIGIL_SANITIZE)
  set(line_numbers " -g1")
endif()
set(VIGIL_DEV_FLAGS "-O1${line_numbers}" CACHE STRING "Optimization and debug information of the type Dev")
set(CMAKE_CXX_FLAGS_DEV "${VIGIL_DEV_FLAGS} -fno-omit-frame-pointer -D_GLIBCXX_ASSERTIONS")

# Most of the time for a small file goes into the headers and templates that all files share,
# so the files of a folder are compiled as one. It also lets the compiler inline among them.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
# For every target, so that all can share a precompiled header. The headers of the API make
# their own names visible.
add_compile_options(-fPIC -pthread -fvisibility=hidden -fvisibility-inlines-hidden)
# A fused multiply-add rounds once, where x86-64 rounds twice. All nodes must compute the same.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-ffp-contract=off)
endif()

find_program(VIGIL_CCACHE ccache)
if(VIGIL_CCACHE AND PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # Without the sloppiness ccache passes on whatever uses a precompiled header. Without the depend
  # mode it preprocesses each file once more.
  set(CMAKE_CXX_COMPILER_LAUNCHER
    env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1 ${VIGIL_CCACHE})
  add_compile_options("$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
endif()
if(PROJECT_IS_TOP_LEVEL)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=lld VIGIL_HAS_LLD)
  add_link_options($<$<BOOL:${VIGIL_HAS_LLD}>:-fuse-ld=lld>)
  # g++ spends a sixth of its time collecting its own garbage. Let it begin at 1 GiB.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>)
endif()
if(VIGIL_SANITIZE)
  add_compile_options(-fsanitize=${VIGIL_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${VIGIL_SANITIZE})
endif()
# It compiles sooner if checks are calls, and without those whose faults
# AddressSanitizer reports anyway.
if(VIGIL_SANITIZE STREQUAL "address,undefined" AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(-fsanitize-address-outline-instrumentation -fno-sanitize=null,object-size)
endif()

# These are the flags of `DEB_BUILD_MAINT_OPTIONS=hardening=+all dpkg-buildflags` on Debian 12.
# Some compilers define _FORTIFY_SOURCE themselves, and would warn of a second definition.
if(VIGIL_HARDEN)
  add_compile_options(-fstack-protector-strong -Wformat -Werror=format-security
    -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
  add_link_options(-Wl,-z,relro -Wl,-z,now)
endif()

if(VIGIL_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

include(vigil/package/dependencies.cmake)

# Warnings are errors in our code, and only in the trees that tests are built in: with more
# optimisation a compiler sees what is not there, and nobody's build is to end for that.
add_library(vigil_warnings INTERFACE)
target_compile_options(vigil_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
  $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>
  # GCC 12 at -O3 sees overlaps in std::string that are not there (GCC bug 105651).
  $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>
  # These, too, depend on what it has inlined, and are false alarms at -O3. Dev keeps them.
  $<$<AND:$<CXX_COMPILER_ID:GNU>,$<NOT:$<CONFIG:Dev>>>:-Wno-array-bounds>
  $<$<AND:$<CXX_COMPILER_ID:GNU>,$<NOT:$<CONFIG:Dev>>>:-Wno-stringop-overflow>
  $<$<AND:$<CXX_COMPILER_ID:GNU>,$<NOT:$<CONFIG:Dev>>>:-Wno-stringop-overread>
  $<$<AND:$<CXX_COMPILER_ID:GNU>,$<NOT:$<CONFIG:Dev>>>:-Wno-maybe-uninitialized>
  # It takes the files of a unity build for headers, in which unnamed namespaces are a mistake.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>
  # Aggregates with defaults are initialised by name: what is left out is meant.
  -Wno-missing-field-initializers
  $<$<AND:$<BOOL:${PROJECT_IS_TOP_LEVEL}>,$<CONFIG:Dev>>:-Werror>)

# vigil_pch(NAME headers...): a precompiled header that targets share, with what nearly every
# file includes and these. Parsing them takes longer than compiling the average file.
function(vigil_pch name)
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  target_link_libraries(${name} PRIVATE absl::strings vigil_warnings)
  target_precompile_headers(${name} PRIVATE
    <algorithm> <atomic> <condition_variable> <deque> <filesystem> <functional> <map> <memory>
    <mutex> <optional> <set> <string> <thread> <unordered_map> <variant> <vector>
    <absl/status/statusor.h>
    <absl/strings/str_cat.h> <absl/strings/str_format.h> <absl/time/time.h> ${ARGN})
  # clang also keeps the templates that these instantiate, which saves it a quarter. The price:
  # a change to any of them compiles the whole tree again.
  if(VIGIL_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
    target_precompile_headers(${name} PRIVATE
      <engine/engine.h> <replication/replicator.h> <vigil/vigil.h>)
  endif()
endfunction()
vigil_pch(vigil_pch)

# Optimizing instrumented code takes long. These targets hardly run under a sanitizer, or are
# only linked.
vigil_pch(vigil_unoptimized_pch)
target_compile_options(vigil_unoptimized_pch PRIVATE -O0)
if(VIGIL_SANITIZE)
  set(VIGIL_UNOPTIMIZED vigil-cli vigil_sentinel_grpc vigil_test_group)
endif()
if(VIGIL_SANITIZE STREQUAL "thread")
  list(APPEND VIGIL_UNOPTIMIZED
    vigil_engine_rocksdb vigil_front_grpc vigil_process vigil_replication_grpc
    vigil_dashboard vigil_server_parts)
endif()

# g++ compiles a third sooner with -Og than with -O1. These targets spend most of their time in gRPC
# or in the kernel, so the type Dev hardly gains from optimizing them.
if(CMAKE_BUILD_TYPE STREQUAL "Dev" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU"
    AND VIGIL_DEV_FLAGS MATCHES "-O1")
  set(VIGIL_LESS_OPTIMIZED vigil_proto vigil_replication_grpc vigil_sentinel_grpc vigil_front_grpc
    vigil_process vigil_node_process vigil_demo three_node_demo)
endif()

# The files that include gRPC or protobuf, in whichever folder.
set(VIGIL_GRPC_FILES "/(grpc_[a-z_]+|wire(_test)?)\\.cc$")

# vigil_sources(TARGET SOURCES globs... [ONLY regex] [EXCEPT regex] [PCH name] [TOGETHER units...])
# Adds the files that match to TARGET, one translation unit for each folder. A unit of TOGETHER,
# such as core+stream, joins folders: they then instantiate their common templates only once.
function(vigil_sources target)
  cmake_parse_arguments(ARG "" "ONLY;EXCEPT;PCH" "SOURCES;TOGETHER" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${ARG_SOURCES})
  if(ARG_ONLY)
    list(FILTER sources INCLUDE REGEX "${ARG_ONLY}")
  endif()
  if(ARG_EXCEPT)
    list(FILTER sources EXCLUDE REGEX "${ARG_EXCEPT}")
  endif()
  foreach(source IN LISTS sources)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(GET folder FILENAME unit)
    foreach(together IN LISTS ARG_TOGETHER)
      string(REPLACE "+" ";" folders ${together})
      if(unit IN_LIST folders)
        list(GET folders 0 unit)
      endif()
    endforeach()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
  endforeach()
  target_sources(${target} PRIVATE ${sources})
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  if(target IN_LIST VIGIL_UNOPTIMIZED)
    set(ARG_PCH vigil_unoptimized_pch)
  elseif(NOT ARG_PCH)
    set(ARG_PCH vigil_pch)
  endif()
  target_precompile_headers(${target} REUSE_FROM ${ARG_PCH})
  # A precompiled header is valid only with the options that it was made with.
  get_target_property(options ${ARG_PCH} COMPILE_OPTIONS)
  target_compile_options(${target} PRIVATE ${options})
  if(target IN_LIST VIGIL_LESS_OPTIMIZED)
    target_compile_options(${target} PRIVATE -Og)
  endif()
endfunction()

# vigil_layer(NAME SOURCES... [PUBLIC targets...] [PRIVATE targets...])
# The core and shell of a layer, or its edge, as a static library for its tests. SOURCES is as
# above. The global property VIGIL_LAYERS lists them all; their objects make libvigil.
function(vigil_layer name)
  cmake_parse_arguments(ARG "" "" "PUBLIC;PRIVATE" ${ARGN})
  add_library(${name} STATIC)
  vigil_sources(${name} ${ARG_UNPARSED_ARGUMENTS})
  target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR} PRIVATE ${VIGIL_XXHASH_INCLUDE})
  target_link_libraries(${name} PUBLIC ${ARG_PUBLIC} PRIVATE ${ARG_PRIVATE} vigil_warnings)
  set_property(GLOBAL APPEND PROPERTY VIGIL_LAYERS ${name})
endfunction()

# vigil_library(NAME SOURCES... [LINK targets...]), vigil_program(the same): of the examples
# and the tests.
function(vigil_target name)
  cmake_parse_arguments(ARG "" "" "LINK" ${ARGN})
  vigil_sources(${name} ${ARG_UNPARSED_ARGUMENTS})
  target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${ARG_LINK} PRIVATE vigil_warnings)
endfunction()
function(vigil_library name)
  add_library(${name} STATIC)
  vigil_target(${name} ${ARGN})
endfunction()
function(vigil_program name)
  add_executable(${name})
  vigil_target(${name} ${ARGN})
  if(VIGIL_BUILD_TESTS AND VIGIL_SANITIZE MATCHES "address")
    target_link_libraries(${name} PRIVATE vigil_thread_arguments)
  endif()
endfunction()

# vigil_tool(NAME the same): a program that is installed.
function(vigil_tool name)
  vigil_program(${name} ${ARGN})
  target_compile_definitions(${name} PRIVATE VIGIL_VERSION="${PROJECT_VERSION}")
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  if(NOT VIGIL_INSTALL)
    return()
  endif()
  include(GNUInstallDirs)
  cmake_path(RELATIVE_PATH CMAKE_INSTALL_FULL_LIBDIR
    BASE_DIRECTORY ${CMAKE_INSTALL_FULL_BINDIR} OUTPUT_VARIABLE bin_to_lib)
  if(BUILD_SHARED_LIBS)
    set_target_properties(${name} PROPERTIES INSTALL_RPATH $ORIGIN/${bin_to_lib})
  endif()
  set_target_properties(${name} PROPERTIES INSTALL_RPATH_USE_LINK_PATH ON)
  install(TARGETS ${name} COMPONENT vigil_programs)
endfunction()

# An install rule that names no component is for the development package.
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME vigil_development)

add_subdirectory(proto)
add_subdirectory(engine)
add_subdirectory(replication)
add_subdirectory(sentinel)
add_subdirectory(vigil)
add_subdirectory(vigil/package)
if(VIGIL_BUILD_REDIS)
  add_subdirectory(vigil/redis)
  add_subdirectory(vigil/c)
endif()
if(VIGIL_BUILD_TOOLS)
  add_subdirectory(vigil/internal/dashboard)
  add_subdirectory(vigil/cli)
endif()
if(VIGIL_BUILD_TOOLS AND VIGIL_BUILD_REDIS)
  add_subdirectory(vigil/server)
endif()

# The demo is built in the tests' tree, perhaps before their packages are installed.
if(VIGIL_BUILD_TESTS)
  find_package(GTest CONFIG QUIET)
  find_package(benchmark CONFIG QUIET)
  find_package(Python3 QUIET COMPONENTS Interpreter)
  if(NOT (TARGET GTest::gmock AND benchmark_FOUND AND Python3_FOUND))
    message(STATUS "No tests: they need GoogleMock, Google Benchmark and Python (.ci/setup test)")
    set(VIGIL_BUILD_TESTS OFF)
  endif()
endif()

if(VIGIL_BUILD_TESTS OR VIGIL_BUILD_EXAMPLES OR VIGIL_BUILD_BENCHMARKS)
  add_subdirectory(tests/support/process)
endif()
if(VIGIL_BUILD_TESTS)
  enable_testing()
  add_subdirectory(tests)
elseif(VIGIL_BUILD_BENCHMARKS)
  add_subdirectory(tests/support)
  add_subdirectory(tests/benchmarks)
  add_subdirectory(tests/simulation)
  if(VIGIL_BUILD_REDIS)
    add_subdirectory(tests/counts)
  endif()
endif()
if(VIGIL_BUILD_EXAMPLES)
  add_subdirectory(examples)
endif()
