# The installed programs. They use only the API.
find_package(CLI11 CONFIG)
if(NOT CLI11_FOUND)
  message(FATAL_ERROR "vigil-cli needs CLI11 (Debian: libcli11-dev). "
    "To build only the library, set VIGIL_BUILD_TOOLS=OFF.")
endif()

vigil_program(vigil-cli SOURCES *.cc LINK vigil CLI11::CLI11 absl::strings absl::str_format)
set(programs vigil-cli)
if(VIGIL_BUILD_REDIS)
  vigil_program(vigil-server SOURCES server/*.cc LINK vigil_redis_sentinel vigil_redis_parts vigil)
  list(APPEND programs vigil-server)
endif()
foreach(program IN LISTS programs)
  target_compile_definitions(${program} PRIVATE VIGIL_VERSION="${PROJECT_VERSION}")
endforeach()
set_target_properties(${programs} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

if(VIGIL_INSTALL)
  include(GNUInstallDirs)
  cmake_path(RELATIVE_PATH CMAKE_INSTALL_FULL_LIBDIR
    BASE_DIRECTORY ${CMAKE_INSTALL_FULL_BINDIR} OUTPUT_VARIABLE bin_to_lib)
  if(BUILD_SHARED_LIBS)
    set_target_properties(${programs} PROPERTIES INSTALL_RPATH $ORIGIN/${bin_to_lib})
  endif()
  set_target_properties(${programs} PROPERTIES INSTALL_RPATH_USE_LINK_PATH ON)
  install(TARGETS ${programs})
endif()
