# An application outside the source tree. consumer_test.py extracts its sources from the
# documents, into the build directory.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 20)
find_package(vigil CONFIG REQUIRED)
# GCC warns of every option that {.ack = ...} leaves out; README.md says so.
add_compile_options(-Wall -Wextra -Werror -Wno-missing-field-initializers)

add_executable(shop ${PROJECT_BINARY_DIR}/shop.cc)
target_link_libraries(shop PRIVATE vigil::vigil)

add_library(fragments OBJECT ${PROJECT_BINARY_DIR}/fragments.cc)
target_include_directories(fragments PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(fragments PRIVATE vigil::vigil)
