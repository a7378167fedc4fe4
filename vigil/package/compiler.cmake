# The options of the compiler and the linker: build types, sanitizers, hardening and warnings.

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

# Some warnings of g++ depend on what it has inlined. They are false alarms at -O3, and each version
# has different ones. So only the Dev build with g++ 12, which CI runs, keeps them.
set(false_alarms
  $<AND:$<CXX_COMPILER_ID:GNU>,$<OR:$<NOT:$<CONFIG:Dev>>,$<VERSION_GREATER_EQUAL:$<CXX_COMPILER_VERSION>,13>>>)

# Warnings are errors in our code, and only in the trees that tests are built in: with more
# optimisation a compiler sees what is not there, and nobody's build is to end for that.
add_library(vigil_warnings INTERFACE)
target_compile_options(vigil_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
  $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>
  # GCC 12 at -O3 sees overlaps in std::string that are not there (GCC bug 105651).
  $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>
  "$<${false_alarms}:-Wno-array-bounds;-Wno-stringop-overflow;-Wno-stringop-overread>"
  $<${false_alarms}:-Wno-maybe-uninitialized>
  # It takes the files of a unity build for headers, in which unnamed namespaces are a mistake.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>
  # Aggregates with defaults are initialised by name: what is left out is meant.
  -Wno-missing-field-initializers
  $<$<AND:$<BOOL:${PROJECT_IS_TOP_LEVEL}>,$<CONFIG:Dev>>:-Werror>)
