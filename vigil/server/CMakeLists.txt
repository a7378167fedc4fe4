# Builds vigil-server, which accesses data only through the API.

# The pure logic (placement and a sentinel's replies) is a separate library for its tests.
vigil_library(vigil_server_cores SOURCES placement/*.cc placement_driver.cc peers/server_info.cc
  sentinel_port/master_view.cc LINK vigil_redis_config)

# Protocol detection is a separate library for its fuzzer.
vigil_library(vigil_first_bytes SOURCES port/first_bytes.cc)

# Everything else except main(). Tests must link the node's library after this library.
vigil_library(vigil_server_parts SOURCES *.cc */*.cc
  EXCEPT "/server/(placement.*|.*/server_info|.*/master_view|.*/first_bytes|main).cc$"
  LINK vigil_dashboard vigil_first_bytes vigil_server_cores vigil_redis_replica gRPC::grpc++)

# vigil_engine is for engine/concurrency, which a shared libvigil does not export.
vigil_tool(vigil-server SOURCES main.cc
  LINK vigil_server_parts vigil_rdb vigil_engine absl::synchronization)
