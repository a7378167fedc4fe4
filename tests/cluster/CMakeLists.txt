# Real processes, real sockets, real disks.
if(VIGIL_BUILD_EXAMPLES)
  vigil_test(demo_parts_test unit
    SOURCES demo_parts_test.cc
    LINK vigil_demo_parts)

  vigil_test(demo_test cluster
    SOURCES demo_test.cc program_run.cc
    LINK vigil_demo_parts)

  vigil_test(bad_input_test cluster
    SOURCES bad_input_test.cc live_node.cc
    LINK vigil_demo_parts vigil::vigil)

  vigil_test(silent_peer_test cluster
    SOURCES silent_peer_test.cc
    LINK vigil_demo_parts vigil_replication_grpc)

  # The application's view of one node, and of three.
  vigil_test(node_api_test "cluster;smoke"
    SOURCES
      live_group.cc
      live_node.cc
      node_acks_test.cc
      node_backup_test.cc
      node_batch_test.cc
      node_change_test.cc
      node_databases_test.cc
      node_dropped_test.cc
      node_expiry_test.cc
      node_forward_test.cc
      node_group_test.cc
      node_hanging_disk_test.cc
      node_insight_test.cc
      node_model.cc
      node_model_test.cc
      node_options_test.cc
      node_read_test.cc
      node_set_test.cc
      ../engine/model_mutations.cc
      ../engine/model_store.cc
    LINK vigil_demo_parts vigil_engine vigil::vigil)

  # Members that come and go.
  vigil_test(node_members_test "cluster;smoke"
    SOURCES node_members_test.cc live_group.cc live_node.cc
    LINK vigil_demo_parts vigil::vigil)

  vigil_test(host_name_test cluster
    SOURCES host_name_test.cc chaos/sandbox.cc live_group.cc live_node.cc
    LINK vigil_demo_parts vigil::vigil)

  vigil_test(node_full_sync_test cluster
    SOURCES node_full_sync_test.cc live_group.cc live_node.cc ../support/slow_link.cc
    LINK vigil_demo_parts vigil::vigil)

  # A process of its own, whose memory is measured.
  vigil_test(node_memory_test cluster
    SOURCES node_memory_test.cc live_group.cc live_node.cc
    LINK vigil_demo_parts vigil::vigil)

  vigil_test(node_killed_test cluster
    SOURCES node_killed_test.cc live_group.cc live_node.cc
    LINK vigil_demo_parts vigil::vigil)
  # The process that it kills.
  if(TARGET node_killed_test)
    add_executable(lone_writer lone_writer_main.cc live_node.cc)
    target_link_libraries(lone_writer PRIVATE vigil::vigil vigil_warnings)
    add_dependencies(node_killed_test lone_writer)
    target_compile_definitions(node_killed_test PRIVATE
      VIGIL_LONE_WRITER="$<TARGET_FILE:lone_writer>")
  endif()

  # Who is let in, and who is not.
  vigil_test(node_security_test cluster
    SOURCES
      ../support/test_authority.cc
      live_group.cc
      live_node.cc
      node_security_test.cc
      stranger_test.cc
    LINK vigil_demo_parts vigil::vigil vigil_replication_grpc vigil_proto gRPC::grpc++
      OpenSSL::Crypto)

  # Three processes with a network and a disk each, and everything that can go wrong:
  # chaos is the supervisor, chaos_node what it starts.
  vigil_test(chaos_accounts_test unit
    SOURCES chaos_accounts_test.cc chaos/accounts.cc
    LINK vigil_demo_parts)
  if(NOT VIGIL_SANITIZE)
    add_executable(chaos
      chaos/accounts.cc
      chaos/disk.cc
      chaos/faults.cc
      chaos/group.cc
      chaos/loopback.cc
      chaos/main.cc
      chaos/message.cc
      chaos/namespaces.cc
      chaos/node_options.cc
      chaos/peer.cc
      chaos/sandbox.cc
      chaos/storm.cc
      chaos/tool.cc)
    add_executable(chaos_node
      chaos/message.cc
      chaos/node_main.cc
      chaos/node_options.cc
      chaos/writers.cc)
    foreach(program IN ITEMS chaos chaos_node)
      target_link_libraries(${program} PRIVATE vigil_demo_parts vigil::vigil vigil_warnings)
    endforeach()
    add_dependencies(chaos chaos_node)
    vigil_test(chaos_test cluster
      SOURCES chaos_test.cc program_run.cc
      LINK vigil_demo_parts)
    target_compile_definitions(chaos_test PRIVATE
      VIGIL_CHAOS_BINARY="$<TARGET_FILE:chaos>")
    add_dependencies(chaos_test chaos)
  endif()

  foreach(test IN ITEMS demo_test bad_input_test)
    target_compile_definitions(${test} PRIVATE
      VIGIL_DEMO_BINARY="$<TARGET_FILE:three_node_demo>")
    add_dependencies(${test} three_node_demo)
  endforeach()
endif()
