# An application outside the source tree. documents.py extracts its sources from the documents,
# into the build directory.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 20)

if(FETCH_FROM)
  include(FetchContent)
  FetchContent_Declare(vigil SOURCE_DIR ${FETCH_FROM})
  FetchContent_MakeAvailable(vigil)
else()
  find_package(vigil CONFIG REQUIRED)
endif()
add_compile_options(-Wall -Wextra -Werror)

add_executable(shop ${PROJECT_BINARY_DIR}/shop.cc)
target_link_libraries(shop PRIVATE vigil::vigil)

add_executable(failover ../../../examples/failover_test.cc)
target_link_libraries(failover PRIVATE vigil::testing)

add_executable(dump_key dump_key.cc)
target_link_libraries(dump_key PRIVATE vigil::rdb)

if(TARGET vigil::redis)
  add_executable(redis_port redis_port.cc)
  target_link_libraries(redis_port PRIVATE vigil::redis)
endif()

if(TARGET vigil::postgres AND NOT WITHOUT_REGISTRY)
  add_executable(registry registry.cc)
  target_link_libraries(registry PRIVATE vigil::postgres)
endif()

add_library(fragments OBJECT ${PROJECT_BINARY_DIR}/fragments.cc)
target_include_directories(fragments PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(fragments PRIVATE vigil::vigil)
