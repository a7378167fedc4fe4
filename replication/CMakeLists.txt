# The state machines and the code that runs them. This library uses neither gRPC nor protobuf.
vigil_layer(vigil_replication
  SOURCES *.cc */*.cc EXCEPT ${VIGIL_GRPC_FILES}
  TOGETHER replication+protocol+core+dropped+stream net+auth+dns
  PUBLIC vigil_engine
  PRIVATE OpenSSL::Crypto)

# The network code, which depends on gRPC.
vigil_layer(vigil_replication_grpc
  SOURCES */*.cc ONLY ${VIGIL_GRPC_FILES} TOGETHER rpc+net
  PUBLIC vigil_replication vigil_proto)
