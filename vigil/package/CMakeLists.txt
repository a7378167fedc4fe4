# vigil::vigil, the library that every application links, its two add-ons, and their packages for
# CMake, pkg-config and Debian.

# What the headers of the API include, and what else the layers use.
set(absl_public status statusor time)
set(absl_private cleanup cord flat_hash_map hash str_format strings)
list(TRANSFORM absl_public PREPEND absl:: OUTPUT_VARIABLE public)
list(TRANSFORM absl_private PREPEND absl:: OUTPUT_VARIABLE private)

add_library(vigil)
add_library(vigil::vigil ALIAS vigil)
get_property(layers GLOBAL PROPERTY VIGIL_LAYERS)

# add_on(NAME layers...): vigil::NAME. It is a static library of its own, so that a program
# that does not link it need not build it. In a shared build its code stays within libvigil.so,
# because it needs what that library hides.
function(add_on name)
  if(BUILD_SHARED_LIBS)
    add_library(vigil_${name} INTERFACE)
  else()
    list(TRANSFORM ARGN REPLACE ".+" "$<TARGET_OBJECTS:\\0>" OUTPUT_VARIABLE objects)
    add_library(vigil_${name} STATIC ${objects})
    list(REMOVE_ITEM layers ${ARGN})
    set(layers ${layers} PARENT_SCOPE)
  endif()
  add_library(vigil::${name} ALIAS vigil_${name})
  target_link_libraries(vigil_${name} INTERFACE vigil)
  set_target_properties(vigil_${name} PROPERTIES EXPORT_NAME ${name})
endfunction()
add_on(rdb vigil_rdb_parts vigil_rdb_files)
add_on(testing vigil_in_process vigil_test_group)

foreach(layer IN LISTS layers)
  target_sources(vigil PRIVATE $<TARGET_OBJECTS:${layer}>)
endforeach()
target_compile_features(vigil PUBLIC cxx_std_20)
target_link_libraries(vigil
  PUBLIC ${public}
  PRIVATE ${private} gRPC::grpc++ protobuf::libprotobuf ${VIGIL_ROCKSDB} OpenSSL::Crypto
    Threads::Threads)
# Within another project as SYSTEM, which is searched last: it may have an engine/ of its own.
if(NOT PROJECT_IS_TOP_LEVEL)
  set(system SYSTEM)
endif()
target_include_directories(vigil ${system} INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
if(BUILD_SHARED_LIBS)
  set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
  target_link_options(vigil PRIVATE LINKER:--version-script=${exports}
    $<$<NOT:$<BOOL:${VIGIL_SANITIZE}>>:LINKER:--no-undefined>)
  # Before 1.0 a new minor version may change the interface.
  set_target_properties(vigil PROPERTIES
    VERSION ${PROJECT_VERSION}
    SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
    INSTALL_RPATH_USE_LINK_PATH ON
    LINK_DEPENDS ${exports})
endif()

if(NOT VIGIL_INSTALL)
  return()
endif()

include(GNUInstallDirs)
foreach(folder IN ITEMS vigil vigil/types vigil/recipes vigil/redis)
  file(GLOB headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${folder}/*.h)
  install(FILES ${headers} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/${folder})
endforeach()
install(TARGETS vigil vigil_rdb vigil_testing EXPORT vigilTargets
  INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})

install(FILES tsan.supp DESTINATION ${CMAKE_INSTALL_DATADIR}/vigil)

# find_package(vigil CONFIG)
include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/vigil)
install(EXPORT vigilTargets NAMESPACE vigil:: DESTINATION ${package_dir})
configure_package_config_file(vigilConfig.cmake.in vigilConfig.cmake
  INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(vigilConfigVersion.cmake COMPATIBILITY SameMinorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/vigilConfig.cmake
  ${CMAKE_CURRENT_BINARY_DIR}/vigilConfigVersion.cmake DESTINATION ${package_dir})

# pkg-config vigil. The file finds the headers from its own place, so the prefix can move.
set(requires ${absl_public})
if(NOT BUILD_SHARED_LIBS)
  list(APPEND requires ${absl_private})
  set(static_requires " grpc++ protobuf libcrypto")
  if(VIGIL_WITH_ROCKSDB)
    string(APPEND static_requires " rocksdb")
  endif()
  set(rdb_libs "-L\${libdir} -lvigil_rdb")
  set(testing_libs "-L\${libdir} -lvigil_testing")
endif()
list(TRANSFORM requires PREPEND absl_)
list(JOIN requires " " requires)
cmake_path(RELATIVE_PATH CMAKE_INSTALL_FULL_INCLUDEDIR
  BASE_DIRECTORY ${CMAKE_INSTALL_FULL_LIBDIR} OUTPUT_VARIABLE lib_to_include)
foreach(pc IN ITEMS vigil.pc vigil-rdb.pc vigil-testing.pc)
  configure_file(${pc}.in ${pc} @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${pc} DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endforeach()

# install_gzipped(FILE DESTINATION folder ...), as Debian wants man pages and change logs.
find_program(VIGIL_GZIP gzip REQUIRED)
function(install_gzipped source)
  cmake_path(GET source FILENAME name)
  set(copy ${CMAKE_CURRENT_BINARY_DIR}/${name})
  configure_file(${source} ${copy} @ONLY)
  execute_process(COMMAND ${VIGIL_GZIP} -9nc ${copy} OUTPUT_FILE ${copy}.new
    COMMAND_ERROR_IS_FATAL ANY)
  file(RENAME ${copy}.new ${copy}.gz)  # cpack may be reading it
  install(FILES ${copy}.gz ${ARGN})
endfunction()

# What comes with the programs.
set(programs COMPONENT vigil_programs)
if(VIGIL_BUILD_TOOLS)
  install_gzipped(man/vigil-cli.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 ${programs})
  # Errors and man pages point to them.
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/vigil
    ${programs} PATTERN api EXCLUDE)
  install(DIRECTORY monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/vigil ${programs})
endif()
if(VIGIL_BUILD_TOOLS AND VIGIL_BUILD_REDIS)
  install_gzipped(man/vigil-server.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 ${programs})
  install(DIRECTORY samples DESTINATION ${CMAKE_INSTALL_DATADIR}/vigil ${programs})
  # systemd looks in lib/, whatever the folder for libraries is.
  install(FILES systemd/vigil-server.service systemd/vigil-sentinel.service
    systemd/vigil-backup.service systemd/vigil-backup.timer
    DESTINATION lib/systemd/system ${programs})
  install(FILES systemd/vigil.conf DESTINATION lib/sysusers.d ${programs})
endif()

if(PROJECT_IS_TOP_LEVEL)
  include(debian/packages.cmake)
endif()
