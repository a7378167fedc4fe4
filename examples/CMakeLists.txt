# Programs to copy, one file each. tests/install runs them.
foreach(name IN ITEMS hello counter change_stream leaderboard job_queue
    lock leader rate_limiter sessions pod)
  add_executable(${name} ${name}.cc)
  target_link_libraries(${name} PRIVATE vigil::vigil vigil_warnings)
endforeach()

find_package(SQLite3 QUIET)
if(SQLite3_FOUND)
  add_executable(cache cache.cc)
  target_include_directories(cache SYSTEM PRIVATE ${SQLite3_INCLUDE_DIRS})
  target_link_libraries(cache PRIVATE vigil::vigil vigil_warnings ${SQLite3_LIBRARIES})
  if(TARGET install_tests)
    add_dependencies(install_tests cache)
  endif()
endif()

find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND AND NOT CMAKE_CROSSCOMPILING)
  pkg_check_modules(HTTPLIB QUIET IMPORTED_TARGET cpp-httplib)
endif()
if(HTTPLIB_FOUND AND VIGIL_BUILD_POSTGRES)
  add_executable(web_service web_service/main.cc)
  target_link_libraries(web_service PRIVATE vigil::postgres vigil_warnings PkgConfig::HTTPLIB)
  if(TARGET fleet_client)
    add_dependencies(fleet_client web_service)
  endif()
endif()

# A cross build cannot run the target's plug-in for protoc.
if(TARGET gRPC::grpc_cpp_plugin AND NOT CMAKE_CROSSCOMPILING)
  add_subdirectory(grpc_service)
endif()

# Debian's asio has coroutines with g++, but not with every clang.
find_path(VIGIL_ASIO_INCLUDE asio.hpp)
if(VIGIL_ASIO_INCLUDE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_executable(coroutines coroutines.cc)
  target_include_directories(coroutines SYSTEM PRIVATE ${VIGIL_ASIO_INCLUDE})
  target_link_libraries(coroutines PRIVATE vigil::vigil vigil_warnings)
  if(TARGET install_tests)
    add_dependencies(install_tests coroutines)
  endif()
endif()

add_executable(failover_test failover_test.cc)
target_link_libraries(failover_test PRIVATE vigil::testing vigil_warnings)

add_subdirectory(three_node_demo demo)
