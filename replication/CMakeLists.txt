# Cores and shell: no gRPC, no protobuf.
vigil_layer(vigil_replication
  SOURCES *.cc */*.cc EXCEPT ${VIGIL_GRPC_FILES}
  TOGETHER replication+protocol+core+dropped+stream net+auth+dns
  PUBLIC vigil_engine
  PRIVATE OpenSSL::Crypto)

# Edge: gRPC.
vigil_layer(vigil_replication_grpc
  SOURCES */*.cc ONLY ${VIGIL_GRPC_FILES} TOGETHER rpc+net
  PUBLIC vigil_replication vigil_proto)
