# The functions that define Vigil's libraries and programs. They shorten the build with precompiled
# headers and unity builds.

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
