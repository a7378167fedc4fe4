vigil_test(vigil_front_door_test unit
  SOURCES
    ack_queue_test.cc
    ack_watch_test.cc
    change_cursor_test.cc
    change_stream_test.cc
    dropped_feed_test.cc
    errand_test.cc
    event_feed_test.cc
    executor_test.cc
    forward_core_test.cc
    info_test.cc
    insight_status_test.cc
    layer_options_test.cc
    member_changes_test.cc
    options_test.cc
    role_feed_test.cc
    unix_socket_test.cc
    values_test.cc
    write_bounds_test.cc
    write_errors_test.cc
    write_meter_test.cc
    write_session_test.cc
  LINK vigil_front)

# Change streams of real replicators and engines, in one process.
vigil_test(change_stream_group_test unit
  SOURCES
    ../replication/engine_group.cc
    ../support/in_process_transport.cc
    change_stream_group_test.cc
  LINK vigil_front)

# Asynchronous writes, what their Acks mean in a group, and fresh reads, likewise.
vigil_test(async_group_test unit
  SOURCES
    ../replication/engine_group.cc
    ../support/in_process_forwarding.cc
    ../support/in_process_transport.cc
    ack_group_test.cc
    async_group_test.cc
    backup_group_test.cc
    forward_group_test.cc
    fresh_read_group_test.cc
  LINK vigil_front)

# The edge for forwarded writes, over a Unix socket.
vigil_test(forwarding_grpc_test unit
  SOURCES grpc_forwarding_test.cc
  LINK vigil_forwarding_grpc vigil_replication_grpc gRPC::grpc++)
