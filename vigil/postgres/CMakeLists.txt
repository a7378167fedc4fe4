# vigil::postgres, the registry in PostgreSQL. It is a library of its own, so that only a program
# that uses it needs libpq.
find_package(PostgreSQL QUIET)
if(NOT PostgreSQL_FOUND)
  message(FATAL_ERROR "vigil::postgres needs libpq (Debian: libpq-dev). "
    "To build without it, set VIGIL_BUILD_POSTGRES=OFF.")
endif()

# For tests, which need not link the node.
vigil_library(vigil_postgres_parts SOURCES *.cc LINK vigil_base PostgreSQL::PostgreSQL)

add_library(vigil_postgres $<TARGET_OBJECTS:vigil_postgres_parts>)
add_library(vigil::postgres ALIAS vigil_postgres)
target_link_libraries(vigil_postgres PUBLIC vigil PRIVATE absl::strings PostgreSQL::PostgreSQL)
set_target_properties(vigil_postgres PROPERTIES EXPORT_NAME postgres LINKER_LANGUAGE CXX)
if(BUILD_SHARED_LIBS)
  # Link a private copy of what it needs from vigil_base, because libvigil.so does not export that.
  target_link_libraries(vigil_postgres PRIVATE $<BUILD_INTERFACE:vigil_base>)
  foreach(property IN ITEMS LINK_OPTIONS LINK_DEPENDS VERSION SOVERSION INSTALL_RPATH_USE_LINK_PATH)
    get_target_property(value vigil ${property})
    set_target_properties(vigil_postgres PROPERTIES ${property} "${value}")
  endforeach()
  set_target_properties(vigil_postgres PROPERTIES INSTALL_RPATH $ORIGIN)
else()
  set(static_requires " libpq")
endif()

if(VIGIL_INSTALL)
  install(TARGETS vigil_postgres EXPORT vigilTargets)
  configure_file(vigil-postgres.pc.in vigil-postgres.pc @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/vigil-postgres.pc
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endif()
