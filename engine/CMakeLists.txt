set(absl_parts status statusor time core_headers cleanup cord function_ref
  hash strings)
list(TRANSFORM absl_parts PREPEND absl::)

# vigil_base is also used by the Redis port and the programs. A shared libvigil hides its symbols,
# so they link their own copy. Therefore vigil_base must have no state that has to be unique in a
# process. The files with such state match `unique`, and are built into vigil_engine instead. Code
# outside the library that uses their hidden symbols fails to link.
set(unique "/engine/concurrency/(fork|thread_slot)\\.cc$")
vigil_layer(vigil_base
  SOURCES base/*.cc concurrency/*.cc record/glob.cc EXCEPT ${unique} TOGETHER base+concurrency+record
  PUBLIC ${absl_parts} absl::str_format Threads::Threads)

# Every write passes through these folders. Compiling them together allows inlining, which saves
# a twentieth of the cost of a write.
set(write_path transaction+record+keyspace+log+draft+tree+types)

# The engine itself, which does not depend on RocksDB.
vigil_layer(vigil_engine
  SOURCES *.cc */*.cc types/*/*.cc
  EXCEPT "/engine/(rocksdb|base|concurrency)/[^/]+$|/engine/record/glob\\.cc$"
  TOGETHER ${write_path} engine+housekeeping+replica+snapshot
    memory+stats+storage sorted_set+stream+recipes
  PUBLIC vigil_base)
vigil_sources(vigil_engine SOURCES concurrency/*.cc ONLY ${unique})

# The implementation of the storage on RocksDB. The option only selects source files, so all other
# files are compiled in the same way with and without it.
if(VIGIL_WITH_ROCKSDB)
  vigil_layer(vigil_engine_rocksdb
    SOURCES rocksdb/*.cc rocksdb/*/*.cc EXCEPT "/left_out\\.cc$" TOGETHER rocksdb+files+wal
    PUBLIC vigil_engine
    PRIVATE ${VIGIL_ROCKSDB})
else()
  vigil_layer(vigil_engine_rocksdb SOURCES rocksdb/left_out.cc PUBLIC vigil_engine)
endif()
