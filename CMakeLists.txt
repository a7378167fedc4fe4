cmake_minimum_required(VERSION 3.25)
project(vigil VERSION 0.1.0 LANGUAGES C CXX
  DESCRIPTION "Embedded, replicated, in-memory key-value store: Redis with Sentinel, as a library")

option(VIGIL_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(VIGIL_BUILD_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(VIGIL_BUILD_BENCHMARKS "Build the benchmarks" OFF)
option(VIGIL_INSTALL "Add the install rules" ${PROJECT_IS_TOP_LEVEL})
option(VIGIL_FUZZ "Build the fuzz targets for libFuzzer; needs clang" OFF)
set(VIGIL_SANITIZE "" CACHE STRING "Sanitizers for everything: address,undefined or thread")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE Release)
endif()
# Dev: fast enough for real tests, quick to compile, asserts on, stacks readable.
set(CMAKE_CXX_FLAGS_DEV "-O1 -g1 -fno-omit-frame-pointer")

# Most of the time for a small file goes into the headers and templates that all files share,
# so several are compiled as one. It also lets the compiler inline from file to file.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 20)
endif()
# Without this, GCC inlines no exported function in position-independent code.
add_compile_options($<$<CONFIG:Release,RelWithDebInfo>:-fno-semantic-interposition>)

find_program(VIGIL_CCACHE ccache)
if(VIGIL_CCACHE AND PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER "${VIGIL_CCACHE}")
endif()
find_program(VIGIL_LLD ld.lld)
if(VIGIL_LLD AND PROJECT_IS_TOP_LEVEL)
  add_link_options(-fuse-ld=lld)
endif()
if(VIGIL_SANITIZE)
  add_compile_options(-fsanitize=${VIGIL_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${VIGIL_SANITIZE})
endif()

if(VIGIL_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

find_package(Threads REQUIRED)
find_package(absl CONFIG REQUIRED)
find_package(Protobuf REQUIRED)  # module mode: Debian ships no config file for it
find_package(gRPC CONFIG REQUIRED)
find_package(RocksDB CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)
find_path(VIGIL_XXHASH_INCLUDE xxhash.h REQUIRED)

# Warnings are errors in our code, and only in the trees that tests are built in: with more
# optimisation a compiler sees what is not there, and nobody's build is to end for that.
add_library(vigil_warnings INTERFACE)
target_compile_options(vigil_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
  $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>
  # GCC 12 at -O3 sees overlaps in std::string that are not there (GCC bug 105651).
  $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>
  # It takes the files of a unity build for headers, in which unnamed namespaces are a mistake.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>
  # Aggregates with defaults are initialised by name: what is left out is meant.
  -Wno-missing-field-initializers
  $<$<AND:$<BOOL:${PROJECT_IS_TOP_LEVEL}>,$<CONFIG:Dev>>:-Werror>)

# vigil_layer(NAME SOURCES... [PUBLIC targets...] [PRIVATE targets...])
# One static library: the core and shell of a layer, or one of its edges. All of them
# are collected in the global property VIGIL_TARGETS.
function(vigil_layer name)
  cmake_parse_arguments(ARG "" "" "SOURCES;PUBLIC;PRIVATE" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  add_library(vigil::${name} ALIAS ${name})
  set_target_properties(${name} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  # File by file for daily work: a change compiles little, a missing include shows, and
  # seeded bugs can replace single objects (tests/simulation).
  if(VIGIL_BUILD_TESTS AND NOT VIGIL_SANITIZE)
    set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)
  endif()
  target_include_directories(${name} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  target_compile_features(${name} PUBLIC cxx_std_20)
  target_link_libraries(${name}
    PUBLIC ${ARG_PUBLIC}
    PRIVATE ${ARG_PRIVATE} $<BUILD_INTERFACE:vigil_warnings>)
  set_property(GLOBAL APPEND PROPERTY VIGIL_TARGETS ${name})
endfunction()

add_subdirectory(proto)
add_subdirectory(engine)
add_subdirectory(replication)
add_subdirectory(sentinel)
add_subdirectory(vigil)
if(VIGIL_INSTALL)
  include(vigil/install.cmake)
endif()

if(VIGIL_BUILD_TESTS)
  enable_testing()
  find_package(GTest CONFIG REQUIRED)
  add_subdirectory(tests)
elseif(VIGIL_BUILD_BENCHMARKS)
  add_subdirectory(tests/benchmarks)
  add_subdirectory(tests/simulation)
endif()
if(VIGIL_BUILD_EXAMPLES)
  add_subdirectory(examples)
endif()
