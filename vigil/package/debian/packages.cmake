# cpack makes vigil_*.deb, with the programs, and libvigil-dev_*.deb, with everything else.
# With BUILD_SHARED_LIBS the programs need the library, so libvigil-dev has them, too.

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "The Vigil authors <maintainers@vigil.invalid>"
  CACHE STRING "The maintainer of the Debian packages")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "replicated in-memory key-value store with automatic failover")
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

# debian_package(NAME COMPONENT): the files that every package must have.
function(debian_package package component)
  string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
  set(folder DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/${package} COMPONENT ${component})
  install(FILES debian/copyright ${folder})
  install_gzipped(debian/changelog ${folder})
  set(CPACK_COMPONENTS_ALL ${CPACK_COMPONENTS_ALL} ${component} PARENT_SCOPE)
endfunction()

debian_package(libvigil-dev vigil_development)
set(CPACK_PACKAGE_NAME libvigil-dev)
set(CPACK_DEBIAN_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
  "Vigil is Redis with Sentinel as a library. This package has the headers,\nthe libraries, and their files for CMake and pkg-config.")
set(CPACK_DEBIAN_PACKAGE_DEPENDS libabsl-dev)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
if(NOT BUILD_SHARED_LIBS)
  # gRPC's CMake package fails without its plug-in for protoc.
  string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS
    ", libgrpc++-dev, protobuf-compiler-grpc, libprotobuf-dev, libssl-dev")
  if(VIGIL_WITH_ROCKSDB)
    string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", librocksdb-dev")
  endif()
  if(VIGIL_BUILD_POSTGRES)
    string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", libpq-dev")
  endif()
endif()
set(triggers ${CMAKE_CURRENT_LIST_DIR}/triggers)

if(VIGIL_BUILD_TOOLS AND NOT BUILD_SHARED_LIBS)
  set(CPACK_DEB_COMPONENT_INSTALL ON)
  set(CPACK_DEBIAN_VIGIL_DEVELOPMENT_PACKAGE_NAME libvigil-dev)
  set(CPACK_DEBIAN_VIGIL_DEVELOPMENT_PACKAGE_CONTROL_EXTRA ${triggers})

  debian_package(vigil vigil_programs)
  set(CPACK_DEBIAN_VIGIL_PROGRAMS_PACKAGE_NAME vigil)
  set(CPACK_DEBIAN_VIGIL_PROGRAMS_PACKAGE_SECTION database)
  set(CPACK_DEBIAN_VIGIL_PROGRAMS_DESCRIPTION
    "vigil-server takes the place of Redis and of Redis Sentinel. vigil-cli shows\nand steers a group of servers, or of applications that embed Vigil.")
  set(CPACK_DEBIAN_VIGIL_PROGRAMS_PACKAGE_DEPENDS "")
else()
  set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${triggers})
endif()
include(CPack)
