set(node_files "/vigil/internal/node/(node_[a-z_]+|backup|background)\\.cc$")
string(APPEND node_files "|/vigil/internal/client/(client|client_async|client_cache_backend|client_parts|client_runtime|witness)\\.cc$")
string(APPEND node_files "|/vigil/internal/rpc/(admin_server|node_calls)\\.cc$")
string(APPEND node_files "|/vigil/internal/cache_node/(cache_node|inner_node|replaceable_store|supervisor)\\.cc$")

# The parts of the API's implementation that need neither gRPC nor RocksDB.
vigil_layer(vigil_front
  SOURCES internal/*/*.cc EXCEPT "${VIGIL_GRPC_FILES}|${node_files}|/internal/(dashboard|recipes)/"
  TOGETHER write+tasks+forward+read+watch node+config+metrics+control+rpc cache+cache_node+client
  PUBLIC vigil_replication vigil_sentinel)

# The recipes, which are built on top of the API.
vigil_layer(vigil_recipes SOURCES internal/recipes/*.cc PUBLIC vigil_front)

# The parts that use gRPC.
vigil_layer(vigil_front_grpc
  SOURCES internal/*/*.cc ONLY ${VIGIL_GRPC_FILES} TOGETHER rpc+forward
  PUBLIC vigil_front vigil_replication_grpc)

# The node itself, which links all parts, including gRPC and RocksDB.
vigil_layer(vigil_node
  SOURCES internal/*/*.cc ONLY ${node_files} TOGETHER node+cache_node+client+rpc
  PRIVATE vigil_front_grpc vigil_sentinel_grpc vigil_engine_rocksdb)
target_compile_definitions(vigil_node PRIVATE VIGIL_VERSION="${PROJECT_VERSION}")

# vigil::rdb, which uses only the API.
vigil_layer(vigil_rdb_parts SOURCES redis/rdb/*.cc EXCEPT "/files\\.cc$" PUBLIC vigil_front)
vigil_layer(vigil_rdb_files SOURCES redis/rdb/files.cc PUBLIC vigil_rdb_parts vigil_node)

# vigil::testing. The tests of the lower layers use its streams, too.
vigil_layer(vigil_in_process SOURCES testing/in_process_*.cc PUBLIC vigil_replication)
vigil_layer(vigil_test_group
  SOURCES testing/*.cc EXCEPT "/in_process_[a-z_]+\\.cc$"
  PUBLIC vigil_in_process vigil_node)
