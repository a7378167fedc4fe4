vigil_test(vigil_engine_test unit
  SOURCES
    backup_manifest_test.cc
    batch_test.cc
    big_keys_test.cc
    cell_heap_test.cc
    cell_test.cc
    checkpointer_test.cc
    change_filter_test.cc
    concurrent_test.cc
    engine_expiry_test.cc
    engine_gate_test.cc
    engine_housekeeping_test.cc
    engine_large_values_test.cc
    engine_max_memory_disk_test.cc
    engine_max_memory_test.cc
    engine_power_cut_test.cc
    engine_reads_test.cc
    engine_replica_test.cc
    engine_rewind_test.cc
    engine_storage_failure_test.cc
    engine_swap_test.cc
    engine_test.cc
    engine_works_test.cc
    eviction_test.cc
    glob_test.cc
    histogram_test.cc
    hot_keys_test.cc
    keyspace_test.cc
    keyspace_work_test.cc
    log_ring_test.cc
    log_test.cc
    memory_storage_test.cc
    model_compare.cc
    model_mutations.cc
    model_replica.cc
    model_run.cc
    model_store.cc
    model_test.cc
    mutation_test.cc
    note_test.cc
    operation_timer_test.cc
    progress_test.cc
    reclaimer_test.cc
    record_test.cc
    signal_test.cc
    slab_test.cc
    slow_log_test.cc
    sync_turns_test.cc
    space_saving_test.cc
    state_walk_test.cc
    striped_counters_test.cc
    table_test.cc
    time_slice_test.cc
    work_board_test.cc
  LINK vigil_engine)

vigil_test(vigil_engine_rocksdb_test unit
  SOURCES
    engine_kill_test.cc
    rocksdb_backup_test.cc
    rocksdb_damage_test.cc
    rocksdb_direct_tables_test.cc
    rocksdb_directory_test.cc
    rocksdb_fault_files.cc
    rocksdb_jobs_test.cc
    rocksdb_staged_state_test.cc
    rocksdb_storage_test.cc
    rocksdb_synced_mark_test.cc
    rocksdb_wal_files_test.cc
    storage_model.cc
  LINK vigil_engine_rocksdb)
# The process that engine_kill_test kills.
if(TARGET vigil_engine_rocksdb_test)
  add_executable(vigil_engine_writer engine_writer_main.cc)
  target_link_libraries(vigil_engine_writer PRIVATE vigil_engine_rocksdb
    vigil_warnings GTest::gtest)
  add_dependencies(vigil_engine_rocksdb_test vigil_engine_writer)
  target_compile_definitions(vigil_engine_rocksdb_test PRIVATE
    VIGIL_ENGINE_WRITER="$<TARGET_FILE:vigil_engine_writer>")
endif()

# Every cut is a database of its own: a program of its own, so that others run beside it.
vigil_test(vigil_engine_crash_test unit
  SOURCES
    engine_power_cut_rocksdb_test.cc
    rocksdb_crash_test.cc
    rocksdb_fault_files.cc
    storage_model.cc
  LINK vigil_engine_rocksdb)
