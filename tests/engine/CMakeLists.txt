# The simplest store that keeps the engine's promises. tests/cluster compares a node with it.
vigil_library(vigil_engine_model
  SOURCES model/model_compare.cc model/model_mutations.cc model/model_store.cc
    model/model_transaction.cc
  LINK vigil_collection_checks)

# Long cases in which a sanitizer has little to find that the others do not show it.
if(VIGIL_SANITIZE STREQUAL "thread")
  set(long_cases HashTable.* Eviction.* *.TheNextWriterDoesNotEvict* *.ABatchThatIsRefused*
    *.HotKeysStay* *.KeysThatWereHot* CollectionModel.* EngineCollections.AHot*)
elseif(VIGIL_SANITIZE)
  set(second_seed */RocksDbCrash.*/1)
endif()
set(later_seeds Seeds/EngineCrash.*/??)  # all but the first ten
if(VIGIL_SANITIZE)
  list(APPEND long_cases ${later_seeds})
else()
  set(all_seeds Seeds/EngineCrash.*)
endif()

vigil_test(engine_test unit
  SOURCES *.cc */*.cc
  EXCEPT "/engine/rocksdb/[^/]+$|/model_(compare|mutations|store|transaction).cc$"
  TOGETHER keyspace+base+concurrency+memory+record+stats log+storage+snapshot+draft+tree+types+cache
  LINK vigil_engine_model vigil_memory_storage
  MODEL EngineModel.* ExternalReplicaModel.* CollectionModel.* CRASH ${all_seeds}
  SWEEPS ${later_seeds} EXHAUSTIVE ${long_cases})
if(VIGIL_SANITIZE)
  set_property(TEST engine_test.model APPEND PROPERTY ENVIRONMENT VIGIL_SEEDS=8)
endif()

vigil_test(engine_rocksdb_test unit
  SOURCES rocksdb/*.cc EXCEPT "_main.cc$"
  LINK vigil_engine_rocksdb vigil_collection_checks vigil_memory_storage vigil_process
  CRASH *Crash* *Kill* RocksDbDamage.*
  SWEEPS */RocksDbCrashSweep.* */RocksDbCrash.*/1 */EngineKill.*/1 */EngineKill.*/2 *.OfAnyBit*
  EXHAUSTIVE ${second_seed} */RocksDbCrash.*/2 */RocksDbCrash.*/3)
# The process that it kills.
if(TARGET engine_rocksdb_test)
  vigil_program(engine_writer SOURCES rocksdb/engine_writer_main.cc
    LINK vigil_engine_rocksdb vigil_collection_checks vigil_process GTest::gtest)
  add_dependencies(engine_rocksdb_test engine_writer)
  target_compile_definitions(engine_rocksdb_test PRIVATE
    VIGIL_ENGINE_WRITER="$<TARGET_FILE:engine_writer>")
endif()
