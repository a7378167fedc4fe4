# Real threads, engines on a disk in memory, no port. tests/vigil builds on it.
vigil_library(vigil_engine_group SOURCES engine_group.cc PCH vigil_test_pch
  LINK vigil_fakes GTest::gmock)

vigil_test(replication_test unit
  SOURCES *.cc */*.cc EXCEPT "${VIGIL_GRPC_FILES}|/engine_group.cc$"
  TOGETHER replication+dropped+stream protocol+auth+dns+net
  LINK vigil_engine_group)

# The edge: real connections, over Unix sockets.
vigil_test(replication_grpc_test unit
  SOURCES */*.cc ONLY ${VIGIL_GRPC_FILES} TOGETHER rpc+net
  LINK vigil_replication_grpc vigil_fakes)
