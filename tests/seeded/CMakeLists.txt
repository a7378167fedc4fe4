# The simulation, the models, the crash test and the chaos run once more, with bugs in the product.
set_directory_properties(PROPERTIES EXCLUDE_FROM_ALL ON)

# Copies of the sources with the bugs of both lists, each a choice at run time.
set(simulation ${PROJECT_SOURCE_DIR}/tests/simulation)
set(lists ${simulation}/bugs.txt ${CMAKE_CURRENT_SOURCE_DIR}/bugs.txt)
set(seeded ${CMAKE_CURRENT_BINARY_DIR}/copies)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lists})
set(paths "")
foreach(list IN LISTS lists)
  file(STRINGS ${list} lines REGEX "^--- ")
  list(APPEND paths ${lines})
endforeach()
list(TRANSFORM paths REPLACE "^--- " "")
list(REMOVE_DUPLICATES paths)
list(TRANSFORM paths PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
list(TRANSFORM paths PREPEND ${seeded}/ OUTPUT_VARIABLE copies)
add_custom_command(
  OUTPUT ${seeded}/stamp
  BYPRODUCTS ${copies} ${seeded}/seeded_bugs.cc
  COMMAND ${Python3_EXECUTABLE} ${simulation}/seed_bugs.py ${PROJECT_SOURCE_DIR} ${seeded} ${lists}
  DEPENDS ${simulation}/seed_bugs.py ${lists} ${originals}
  COMMENT "Seeding bugs"
  VERBATIM)
add_custom_target(seeded_copies DEPENDS ${seeded}/stamp)
# So that a bug whose place has changed is noticed without compiling the copies.
add_dependencies(tidy_tests seeded_copies)

# Each translation unit that has a bug is linked as an object: what it defines is not looked for
# in the libraries.
set(of_servers "/copies/vigil/server/")
set(library_copies ${copies})
list(FILTER library_copies EXCLUDE REGEX ${of_servers})
add_library(vigil_seeded OBJECT ${library_copies} ${seeded}/seeded_bugs.cc)
foreach(layer IN ITEMS vigil_engine vigil_replication vigil_sentinel vigil_front vigil_recipes)
  get_target_property(sources ${layer} SOURCES)
  foreach(source IN LISTS sources)
    get_source_file_property(unit ${source} TARGET_DIRECTORY ${layer} UNITY_GROUP)
    set(unit ${layer}_${unit})
    if(source IN_LIST originals)
      string(REPLACE ${PROJECT_SOURCE_DIR} ${seeded} source ${source})
      list(APPEND units ${unit})
    endif()
    list(APPEND sources_of_${unit} ${source})
  endforeach()
endforeach()
list(REMOVE_DUPLICATES units)
foreach(unit IN LISTS units)
  target_sources(vigil_seeded PRIVATE ${sources_of_${unit}})
  set_source_files_properties(${sources_of_${unit}} PROPERTIES UNITY_GROUP ${unit})
endforeach()
set_target_properties(vigil_seeded PROPERTIES UNITY_BUILD_MODE GROUP)
target_precompile_headers(vigil_seeded REUSE_FROM vigil_pch)
add_dependencies(vigil_seeded seeded_copies)
target_link_libraries(vigil_seeded PUBLIC vigil_front PRIVATE vigil_warnings)
target_include_directories(vigil_seeded PRIVATE ${VIGIL_XXHASH_INCLUDE})

vigil_program(simulation_seeded SOURCES ${simulation}/simulation_main.cc
  LINK vigil_seeded vigil_simulation)
vigil_test(simulation_seeded_test seeded SOURCES ${simulation}/simulation_seeded_test.cc
  LINK vigil_seeded vigil_simulation)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
set_tests_properties(simulation_seeded_test PROPERTIES PROCESSORS ${cores})  # each_seed.h

vigil_program(models_seeded PCH vigil_test_pch
  SOURCES chosen_bug.cc ../engine/engine_patch_test.cc ../engine/engine_power_cut_test.cc
    ../engine/model/collection_run.cc ../engine/model/model_replica.cc
    ../engine/model/model_run.cc ../engine/model/model_test.cc
    ../cluster/node/model_test.cc ../cluster/node/node_model.cc
  LINK vigil_seeded vigil_engine_model vigil_memory_storage vigil_live
    GTest::gtest_main)
vigil_program(chaos_seeded SOURCES chosen_bug.cc ../cluster/chaos/main.cc
    ../cluster/chaos/interposed_disk.cc
  LINK vigil_seeded vigil_chaos)

# must_find(NET bugs...): with each of the bugs, the command ${NET} prints ${NET}_complaint.
function(must_find net)
  foreach(bug IN LISTS ARGN)
    vigil_run(seeded.${net}.${bug} seeded ${${net}})
    string(COMPARE EQUAL ${net} chaos in_real_time)
    set_tests_properties(seeded.${net}.${bug} PROPERTIES RUN_SERIAL ${in_real_time}
      ENVIRONMENT VIGIL_BUG=${bug} PASS_REGULAR_EXPRESSION "${${net}_complaint}")
  endforeach()
endfunction()

set(engine_model models_seeded --gtest_filter=EngineModel.*/OnDisk)
set(engine_model_complaint "VIGIL_SEED=")
must_find(engine_model own_writes_unseen undeclared_key_goes_unnoticed watch_ignores_the_version
  given_up_but_committed only_the_last_effect_is_logged flush_spares_earlier_writes
  message_beside_one_write_is_lost rewind_does_not_fold
  older_change_is_not_undone)

set(collection_model models_seeded --gtest_filter=CollectionModel.Agrees*)
set(collection_model_complaint "VIGIL_SEED=")
must_find(collection_model expired_head_leaks_its_pages flush_spares_pages replay_has_its_own_time
  log_ahead_of_the_floor rewind_does_not_fold
  overwritten_head_leaks_its_pages)

set(external_replica_model models_seeded --gtest_filter=ExternalReplicaModel.*)
set(external_replica_model_complaint "VIGIL_SEED=")
must_find(external_replica_model external_replica_misses_expired_keys)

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

function(chaos_must_find fault seconds complaint)
  set(chaos chaos_seeded --loopback --seconds=${seconds} --seed=1 --faults=${fault})
  set(chaos_complaint "WRONG ${complaint}")
  must_find(chaos ${ARGN})
endfunction()
chaos_must_find(restart 1 "(a transaction is torn|node . heard the total)"
  proposal_is_not_checked proposal_publishes_twice)
# The three sentences of the promise with default options.
chaos_must_find(power_cut 3 ".* was acknowledged by default and is not there"
  default_write_skips_the_disks)
chaos_must_find(stutter 1 "node . was in sync" default_write_skips_the_nodes_in_sync)
chaos_must_find(wake_alone 1 "node . served data older" one_confirmation_lasts_for_ever)
chaos_must_find(start_alone 1 "node . served data older" restarted_node_trusts_its_data)

# The deployments of vigil-server, with the bugs of its placement.
if(TARGET vigil-server)
  file(GLOB placement CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/vigil/server/placement/*.cc
    ${PROJECT_SOURCE_DIR}/vigil/server/placement_driver.cc)
  set(placement_copies ${copies})
  list(FILTER placement_copies INCLUDE REGEX ${of_servers})
  string(REPLACE ${seeded} ${PROJECT_SOURCE_DIR} replaced "${placement_copies}")
  list(REMOVE_ITEM placement ${replaced})
  vigil_program(deployment_seeded PCH vigil_test_pch
    SOURCES chosen_bug.cc ${placement} ${simulation}/servers/deployment_test.cc
      ${simulation}/servers/server.cc ${simulation}/servers/site.cc
    LINK vigil_seeded vigil_simulation vigil_redis_config GTest::gtest_main)
  target_sources(deployment_seeded PRIVATE ${placement_copies})
  add_dependencies(deployment_seeded seeded_copies)

  function(deployment_must_find bug tests)
    set(deployment deployment_seeded --gtest_filter=*${tests}*)
    set(deployment_complaint "FAILED TEST")
    must_find(deployment ${bug})
  endfunction()
  deployment_must_find(unloaded_server_has_no_lineage FullSyncs.)
  deployment_must_find(silence_founds_strict_group AWipedMasterFoundsNoSecondGroup)
  deployment_must_find(sentinels_choose_empty_master AWipedMasterWithoutWritesFollows)
  deployment_must_find(sentinels_do_not_decide TheSentinelsDecide)
  deployment_must_find(no_one_moves_the_master ACopyForStaging)
  deployment_must_find(replica_of_replica_votes AReplicaOfAReplicaVotesOnly)
  deployment_must_find(former_master_founds ARepairSurvivesACrash)
  deployment_must_find(answer_needs_no_proof NoServerBelievesAnAnswer)
endif()

# The copies by themselves are not what is found.
vigil_run(seeded.none seeded models_seeded
  --gtest_filter=*/OnDisk:*RecoversExactlyAPrefix/*:*OnAReplica:EnginePatch.*:CollectionModel.*)
