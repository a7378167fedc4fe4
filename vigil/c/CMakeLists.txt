# vigil::c, the shared library behind vigil/c.h. It reaches data only through the C++ API.

# An object library, so that tests can use it too. Tests must link the node after it.
add_library(vigil_c_parts OBJECT)
vigil_target(vigil_c_parts SOURCES *.cc cache/*.cc LINK vigil_redis_parts absl::cleanup ${CMAKE_DL_LIBS})
target_compile_definitions(vigil_c_parts PRIVATE VIGIL_VERSION="${PROJECT_VERSION}")
if(VIGIL_BUILD_POSTGRES)
  target_compile_definitions(vigil_c_parts PRIVATE VIGIL_WITH_POSTGRES)
  target_link_libraries(vigil_c_parts PUBLIC vigil_postgres_parts)
endif()
if(VIGIL_SANITIZE)
  return()
endif()

add_library(vigil_c SHARED)
add_library(vigil::c ALIAS vigil_c)
# vigil_engine is for engine/concurrency, which a shared libvigil does not export.
target_link_libraries(vigil_c PRIVATE
  $<BUILD_INTERFACE:vigil_c_parts> vigil_rdb $<BUILD_INTERFACE:vigil_engine>)
target_include_directories(vigil_c INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
# nodelete: dlclose() must not unload the code while a node's threads are running.
target_link_options(vigil_c PRIVATE LINKER:--version-script=${exports},--no-undefined,-z,nodelete)
set_target_properties(vigil_c PROPERTIES OUTPUT_NAME vigil-c EXPORT_NAME c LINKER_LANGUAGE CXX
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
  INSTALL_RPATH_USE_LINK_PATH ON LINK_DEPENDS ${exports})

# The library looks for vigil-host in the library's own directory.
add_executable(vigil-host program/main.cc)
target_link_libraries(vigil-host PRIVATE vigil_c)
set_target_properties(vigil-host PROPERTIES INSTALL_RPATH $ORIGIN
  RUNTIME_OUTPUT_DIRECTORY $<TARGET_FILE_DIR:vigil_c>)

if(NOT PROJECT_IS_TOP_LEVEL AND NOT VIGIL_INSTALL)
  set_target_properties(vigil_c vigil_c_parts vigil-host PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
if(BUILD_SHARED_LIBS)
  set_target_properties(vigil_c PROPERTIES INSTALL_RPATH $ORIGIN)
endif()

if(VIGIL_INSTALL)
  include(GNUInstallDirs)
  install(TARGETS vigil_c EXPORT vigilTargets INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
  install(TARGETS vigil-host DESTINATION ${CMAKE_INSTALL_LIBDIR})
  cmake_path(RELATIVE_PATH CMAKE_INSTALL_FULL_INCLUDEDIR
    BASE_DIRECTORY ${CMAKE_INSTALL_FULL_LIBDIR} OUTPUT_VARIABLE lib_to_include)
  configure_file(vigil-c.pc.in vigil-c.pc @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/vigil-c.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endif()
