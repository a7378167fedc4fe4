# Programs to copy, one file each. tests/install runs them.
foreach(name IN ITEMS hello cache counter change_stream)
  add_executable(${name} ${name}.cc)
  target_link_libraries(${name} PRIVATE vigil::vigil vigil_warnings)
endforeach()

# The parts of the demo that need no node: tests link them without the rest.
add_library(vigil_demo_parts STATIC
  three_node_demo/child.cc
  three_node_demo/comparison.cc
  three_node_demo/data_set.cc
  three_node_demo/flags.cc
  three_node_demo/free_port.cc
  three_node_demo/gap_meter.cc
  three_node_demo/ledger.cc
  three_node_demo/line_server.cc
  three_node_demo/member.cc
  three_node_demo/message.cc
  three_node_demo/node_process_options.cc
  three_node_demo/options.cc
  three_node_demo/outbox.cc
  three_node_demo/outcome.cc
  three_node_demo/package_file.cc
  three_node_demo/poller.cc
  three_node_demo/screen.cc
  three_node_demo/signals.cc
  three_node_demo/workspace.cc)
target_include_directories(vigil_demo_parts PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(vigil_demo_parts
  PUBLIC absl::status absl::statusor absl::strings absl::str_format absl::time
    absl::flat_hash_map absl::flat_hash_set
  PRIVATE vigil_warnings)

add_executable(three_node_demo
  three_node_demo/cluster.cc
  three_node_demo/console.cc
  three_node_demo/interactive.cc
  three_node_demo/loader.cc
  three_node_demo/main.cc
  three_node_demo/node_process.cc
  three_node_demo/scenario.cc
  three_node_demo/workload.cc)
target_link_libraries(three_node_demo PRIVATE vigil_demo_parts vigil::vigil vigil_warnings)
