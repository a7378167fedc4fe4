# What stands around the node: no gRPC, no RocksDB.
vigil_layer(vigil_front
  SOURCES
    acceptor.cc
    ack.cc
    ack_queue.cc
    ack_watch.cc
    async_writer.cc
    backups.cc
    batch.cc
    boot_identity.cc
    change_cursor.cc
    change_stream.cc
    command.cc
    conversions.cc
    dropped_writes.cc
    errand.cc
    event_feed.cc
    exclusive_errand.cc
    executor.cc
    expiry.cc
    forward_core.cc
    forward_server.cc
    forwarder.cc
    fresh_read.cc
    fresh_reader.cc
    info.cc
    insight_status.cc
    layer_options.cc
    listening_sockets.cc
    live_security.cc
    member_changes.cc
    options.cc
    outcome.cc
    role_feed.cc
    served_copy.cc
    unix_socket.cc
    write_bounds.cc
    write_errors.cc
    write_meter.cc
    write_session.cc
    writer.cc
    writer_waits.cc
  PUBLIC vigil_replication
  PRIVATE absl::cord)

# Between our values and protobuf, and the edge that uses it: gRPC.
vigil_layer(vigil_forwarding_wire
  SOURCES wire.cc
  PUBLIC vigil_front vigil_proto
  PRIVATE vigil_replication_wire)
vigil_layer(vigil_forwarding_grpc
  SOURCES grpc_forwarding.cc
  PUBLIC vigil_front
  PRIVATE vigil_forwarding_wire vigil_replication_grpc vigil_proto gRPC::grpc++)

# The front door, with all edges behind it.
vigil_layer(vigil
  SOURCES
    background.cc
    backup.cc
    grpc_server.cc
    node_impl.cc
    node_operations.cc
    node_status.cc
  PUBLIC absl::status absl::statusor absl::time
  PRIVATE vigil_front vigil_engine_rocksdb vigil_forwarding_grpc
    vigil_replication_grpc vigil_sentinel_grpc gRPC::grpc++)
target_compile_definitions(vigil PRIVATE VIGIL_VERSION="${PROJECT_VERSION}")
# GCC 12 takes NodeImpl's destroying operator delete for a mismatch when it inlines the call.
target_compile_options(vigil PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
