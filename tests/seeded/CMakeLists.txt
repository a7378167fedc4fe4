# The models, the crash test and the chaos run once more, with the bugs of bugs.txt.
vigil_seed(vigil_seeded_transactions)
target_link_libraries(vigil_seeded_transactions PUBLIC vigil_front)

vigil_program(models_seeded PCH vigil_test_pch
  SOURCES chosen_bug.cc ../engine/engine_patch_test.cc ../engine/engine_power_cut_test.cc
    ../engine/model/collection_run.cc ../engine/model/model_replica.cc
    ../engine/model/model_run.cc ../engine/model/model_test.cc
    ../cluster/node/model_test.cc ../cluster/node/node_model.cc
  LINK vigil_seeded_transactions vigil_engine_model vigil_memory_storage vigil_live
    GTest::gtest_main)
vigil_program(chaos_seeded SOURCES chosen_bug.cc ../cluster/chaos/main.cc
  LINK vigil_seeded_transactions vigil_chaos)

# must_find(NET bugs...): with each of the bugs, the command ${NET} prints ${NET}_complaint.
function(must_find net)
  foreach(bug IN LISTS ARGN)
    vigil_run(seeded.${net}.${bug} cluster ${${net}})
    string(COMPARE EQUAL ${net} chaos in_real_time)
    set_tests_properties(seeded.${net}.${bug} PROPERTIES RUN_SERIAL ${in_real_time}
      ENVIRONMENT VIGIL_BUG=${bug} PASS_REGULAR_EXPRESSION "${${net}_complaint}")
  endforeach()
endfunction()

set(engine_model models_seeded --gtest_filter=EngineModel.*/OnDisk)
set(engine_model_complaint "VIGIL_SEED=")
must_find(engine_model own_writes_unseen undeclared_key_goes_unnoticed watch_ignores_the_version
  given_up_but_committed only_the_last_effect_is_logged flush_spares_earlier_writes
  message_beside_one_write_is_lost patch_leaves_the_cell_clean rewind_does_not_fold)

set(collection_model models_seeded --gtest_filter=CollectionModel.Agrees*)
set(collection_model_complaint "VIGIL_SEED=")
must_find(collection_model expired_head_leaks_its_pages flush_spares_pages replay_has_its_own_time
  patch_leaves_the_cell_clean log_ahead_of_the_floor rewind_does_not_fold)

set(mirror_model models_seeded --gtest_filter=MirrorModel.*)
set(mirror_model_complaint "VIGIL_SEED=")
must_find(mirror_model mirror_misses_expired_keys)

# The model's usual seeds miss these two.
set(directed models_seeded --gtest_filter=EnginePatch.*)
set(directed_complaint "engine_patch_test.cc:[0-9]+: Failure")
must_find(directed patch_ignores_its_base patched_key_is_not_rewound)

set(crash models_seeded --gtest_filter=*EngineCrash.RecoversExactlyAPrefix/*)
set(crash_complaint "Workload::ContentIn")
must_find(crash only_the_last_effect_is_logged flush_spares_earlier_writes)

set(node_model models_seeded --gtest_filter=NodeModel.AgreesWithUpdatesOnAReplica)
set(node_model_complaint "VIGIL_SEED=")
must_find(node_model own_writes_unseen proposal_forgets_the_expiry ack_of_the_body_is_ignored)

set(chaos chaos_seeded --loopback --seconds=1 --seed=1 --faults=restart)
set(chaos_complaint "WRONG (a transaction is torn|node . heard the total)")
must_find(chaos proposal_is_not_checked proposal_publishes_twice)

# The copies by themselves are not what is found.
vigil_run(seeded.none cluster models_seeded
  --gtest_filter=*/OnDisk:*RecoversExactlyAPrefix/*:*OnAReplica:EnginePatch.*:CollectionModel.*)
