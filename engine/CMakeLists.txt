# Core and shell: no RocksDB.
vigil_layer(vigil_engine
  SOURCES
    backup_manifest.cc
    base/clock.cc
    base/limit.cc
    base/futex.cc
    base/random.cc
    base/thread.cc
    base/thread_slot.cc
    base/time_slice.cc
    batch.cc
    big_keys.cc
    blob_writer.cc
    cell.cc
    cell_heap.cc
    change_filter.cc
    checkpointer.cc
    data_set.cc
    engine.cc
    engine_databases.cc
    engine_loading.cc
    engine_memory.cc
    engine_reads.cc
    engine_rewind.cc
    engine_writes.cc
    eviction.cc
    eviction_queues.cc
    eviction_sampling.cc
    expirer.cc
    flusher.cc
    glob.cc
    hash.cc
    histogram.cc
    hot_keys.cc
    housekeeper.cc
    keyspace.cc
    log.cc
    log_collector.cc
    log_ring.cc
    memory_storage.cc
    mutation.cc
    operation_stats.cc
    operation_timer.cc
    page_pool.cc
    reclaimer.cc
    record.cc
    recovery.cc
    replayer.cc
    rewind.cc
    slab.cc
    slow_log.cc
    space_saving.cc
    spared_keys.cc
    staging.cc
    state_walk.cc
    survey.cc
    sweeper.cc
    syncer.cc
    table.cc
    work_board.cc
  PUBLIC absl::status absl::statusor absl::time absl::core_headers absl::btree absl::cord
    absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::hash
    absl::strings Threads::Threads)
target_include_directories(vigil_engine PRIVATE ${VIGIL_XXHASH_INCLUDE})

# Edge: RocksDB.
vigil_layer(vigil_engine_rocksdb
  SOURCES
    rocksdb_backup.cc
    rocksdb_backup_files.cc
    rocksdb_blobs.cc
    rocksdb_direct_tables.cc
    rocksdb_directory.cc
    rocksdb_jobs.cc
    rocksdb_manifest.cc
    rocksdb_open.cc
    rocksdb_rows.cc
    rocksdb_staged_state.cc
    rocksdb_storage.cc
    rocksdb_synced_mark.cc
    rocksdb_wal_files.cc
    rocksdb_wal_reader.cc
    rocksdb_wal_sequence.cc
    rocksdb_wal_stamps.cc
    rocksdb_wal_writer.cc
    rocksdb_writer.cc
  PUBLIC vigil_engine
  PRIVATE absl::cleanup RocksDB::rocksdb-shared)
target_include_directories(vigil_engine_rocksdb PRIVATE ${VIGIL_XXHASH_INCLUDE})
