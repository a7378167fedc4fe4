# Real processes, real sockets, real disks.
vigil_library(vigil_live SOURCES live_*.cc program_run.cc chaos/sandbox.cc PCH vigil_test_pch
  LINK vigil_demo_parts vigil::vigil GTest::gmock)

vigil_test(demo_parts_test unit
  SOURCES demo_parts_test.cc chaos_accounts_test.cc chaos/accounts.cc
  LINK vigil_demo_parts)

# The application's view of one node, and of three.
vigil_test(node_api_test "cluster;smoke"
  SOURCES node_*.cc EXCEPT "/node_(full_sync|killed|memory|security)_test.cc$"
  LINK vigil_live vigil_engine_model vigil_fakes)

vigil_test(host_name_test cluster SOURCES host_name_test.cc LINK vigil_live)

# A process of its own, whose memory is measured.
vigil_test(node_memory_test cluster SOURCES node_memory_test.cc LINK vigil_live)

vigil_test(process_test cluster
  SOURCES bad_input_test.cc demo_test.cc node_full_sync_test.cc node_killed_test.cc
  LINK vigil_live vigil_fakes)
vigil_program(lone_writer SOURCES lone_writer_main.cc LINK vigil_live)
add_dependencies(process_test lone_writer three_node_demo)
target_compile_definitions(process_test PRIVATE
  VIGIL_LONE_WRITER="$<TARGET_FILE:lone_writer>"
  VIGIL_DEMO_BINARY="$<TARGET_FILE:three_node_demo>")

# Who is let in, and who is not.
vigil_test(node_security_test cluster
  SOURCES node_security_test.cc silent_peer_test.cc stranger_test.cc
  LINK vigil_live vigil_fakes vigil_replication_grpc)

# Three processes with a network and a disk each, and everything that can go wrong:
# chaos is the supervisor, chaos_node what it starts.
if(NOT VIGIL_SANITIZE)
  vigil_program(chaos SOURCES chaos/*.cc EXCEPT "/(node_main|writers).cc$"
    LINK vigil_demo_parts vigil::vigil)
  vigil_program(chaos_node
    SOURCES chaos/message.cc chaos/node_main.cc chaos/node_options.cc chaos/writers.cc
    LINK vigil_demo_parts vigil::vigil)
  add_dependencies(chaos chaos_node)
  vigil_test(chaos_test cluster SOURCES chaos_test.cc LINK vigil_live)
  target_compile_definitions(chaos_test PRIVATE VIGIL_CHAOS_BINARY="$<TARGET_FILE:chaos>")
  add_dependencies(chaos_test chaos)
endif()
