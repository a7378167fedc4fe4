# The smallest program, and the demo that ./examples/demo builds and runs.
add_executable(hello hello/hello.cc)
target_link_libraries(hello PRIVATE vigil::vigil vigil_warnings)

add_subdirectory(three_node_demo demo)
