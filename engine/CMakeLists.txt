# Core and shell: no RocksDB.
vigil_layer(vigil_engine
  SOURCES *.cc */*.cc EXCEPT "/engine/rocksdb/[^/]+$"
  PUBLIC absl::status absl::statusor absl::time absl::core_headers absl::btree absl::cord
    absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::hash
    absl::strings Threads::Threads)

# Edge: RocksDB.
vigil_layer(vigil_engine_rocksdb
  SOURCES rocksdb/*.cc rocksdb/*/*.cc
  PUBLIC vigil_engine
  PRIVATE absl::cleanup ${VIGIL_ROCKSDB})
