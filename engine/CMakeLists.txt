set(absl_parts status statusor time core_headers cleanup cord function_ref
  hash strings)
list(TRANSFORM absl_parts PREPEND absl::)

# What the Redis port and the programs may use, too. A shared libvigil hides it, so they link a
# copy. Therefore it has no state that must be unique in a process: that is in `unique`, and
# whoever else uses it does not link.
set(unique "/engine/concurrency/(fork|thread_slot)\\.cc$")
vigil_layer(vigil_base
  SOURCES base/*.cc concurrency/*.cc record/glob.cc EXCEPT ${unique} TOGETHER base+concurrency+record
  PUBLIC ${absl_parts} absl::str_format Threads::Threads)

# Every write passes through these folders. Inlining among them saves a twentieth of it.
set(write_path transaction+record+keyspace+log+draft+tree+types)

# Core and shell: no RocksDB.
vigil_layer(vigil_engine
  SOURCES *.cc */*.cc types/*/*.cc
  EXCEPT "/engine/(rocksdb|base|concurrency)/[^/]+$|/engine/record/glob\\.cc$"
  TOGETHER ${write_path} engine+housekeeping+replica+snapshot
    memory+stats+storage sorted_set+stream+recipes
  PUBLIC vigil_base)
vigil_sources(vigil_engine SOURCES concurrency/*.cc ONLY ${unique})

# Edge: RocksDB.
vigil_layer(vigil_engine_rocksdb
  SOURCES rocksdb/*.cc rocksdb/*/*.cc TOGETHER rocksdb+files+wal
  PUBLIC vigil_engine
  PRIVATE ${VIGIL_ROCKSDB})
