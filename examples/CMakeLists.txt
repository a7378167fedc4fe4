# Programs to copy, one file each. tests/install runs them.
foreach(name IN ITEMS hello cache counter change_stream leaderboard job_queue)
  add_executable(${name} ${name}.cc)
  target_link_libraries(${name} PRIVATE vigil::vigil vigil_warnings)
endforeach()

add_subdirectory(three_node_demo demo)
