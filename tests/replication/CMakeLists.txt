vigil_test(replication_test unit
  SOURCES
    ../support/test_authority.cc
    admission_test.cc
    baton_test.cc
    change_request_test.cc
    configuration_log_test.cc
    configuration_test.cc
    consistent_reads_test.cc
    disk_watch_test.cc
    follower_core_test.cc
    handshake_test.cc
    identity_test.cc
    inbox_test.cc
    leader_core_test.cc
    member_change_test.cc
    member_state_test.cc
    openssl_certificate_test.cc
    position_test.cc
    pulse_test.cc
    read_rounds_test.cc
    relay_test.cc
    replication_core_test.cc
    said_lines_test.cc
    unreplicated_test.cc
  LINK vigil_replication OpenSSL::Crypto)

# Real cores on a virtual network, one seed after the other. To replay one:
#   VIGIL_SEED=n replication_random_test --gtest_filter=...
vigil_test(replication_random_test unit
  SOURCES
    random_cluster_test.cc
    virtual_cluster.cc
    virtual_member.cc
  LINK vigil_replication)

# Real threads, engines on a disk in memory, no port.
vigil_test(replicator_test unit
  SOURCES
    ../support/in_process_transport.cc
    dropped_files_test.cc
    engine_group.cc
    in_process_transport_test.cc
    log_feed_test.cc
    replicator_test.cc
  LINK vigil_replication)

# The edge: real connections, over Unix sockets.
vigil_test(replication_grpc_test unit
  SOURCES
    ../support/slow_link.cc
    ../support/test_authority.cc
    grpc_admission_test.cc
    grpc_compression_test.cc
    grpc_link_test.cc
    grpc_loop_test.cc
    grpc_parts_test.cc
  LINK vigil_replication_grpc vigil_replication_wire vigil_proto gRPC::grpc++ OpenSSL::Crypto)
