# vigil-server. It reaches data only through the API.

# The pure parts, for their tests: which group a server is in, and what a sentinel answers.
vigil_library(vigil_server_cores SOURCES placement/*.cc placement_driver.cc peers/server_info.cc
  sentinel_port/master_view.cc LINK vigil_redis_config)

# For its fuzzer.
vigil_library(vigil_first_bytes SOURCES port/first_bytes.cc)

# The rest but main(), for its tests. They link the node after it.
vigil_library(vigil_server_parts SOURCES *.cc */*.cc
  EXCEPT "/server/(placement.*|.*/server_info|.*/master_view|.*/first_bytes|main).cc$"
  LINK vigil_dashboard vigil_first_bytes vigil_server_cores vigil_redis_replica gRPC::grpc++)

# vigil_engine is for engine/concurrency, which a shared libvigil does not export.
vigil_tool(vigil-server SOURCES main.cc
  LINK vigil_server_parts vigil_rdb vigil_engine absl::synchronization)
