# The sentinel itself, which must not depend on gRPC or protobuf.
vigil_layer(vigil_sentinel
  SOURCES *.cc */*.cc EXCEPT ${VIGIL_GRPC_FILES}
  TOGETHER sentinel+protocol+detection+failover+witness
  PUBLIC vigil_replication absl::str_format)

# The gRPC transport of the sentinel.
vigil_layer(vigil_sentinel_grpc
  SOURCES */*.cc ONLY ${VIGIL_GRPC_FILES}
  PUBLIC vigil_sentinel vigil_replication_grpc)
