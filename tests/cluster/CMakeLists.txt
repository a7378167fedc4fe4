# Real processes, real sockets, real disks. Replication and failover have the label "cluster", and
# the rest "integration". Cases that take long and repeat a feature have the label "slow".
vigil_library(vigil_live SOURCES live_*.cc program_run.cc PCH vigil_test_pch
  LINK vigil_process vigil_node GTest::gmock)

# chaos/: three processes with a network and a disk each, and everything that can go wrong.
vigil_library(vigil_chaos SOURCES chaos/*.cc EXCEPT "/(main|interposed_.*|checker_test).cc$"
  LINK vigil_recipes vigil_node_process absl::flat_hash_map)
vigil_program(chaos SOURCES chaos/main.cc chaos/interposed_clock.cc chaos/interposed_disk.cc
  LINK vigil_chaos)

# The tools of these tests, not the library.
vigil_test(cluster_parts_test unit SOURCES *_parts_test.cc chaos/checker_test.cc
  LINK vigil_chaos vigil_demo)

# node/: the application's view of one node, and of three.
vigil_test(node_api_test "cluster;smoke" SOURCES node/*.cc EXCEPT "/memory_test.cc$"
  LINK vigil_live vigil_recipes vigil_test_group vigil_engine_model vigil_fakes
  SPLIT NodeHanging* NodeDamage* NodeRecovery.*
  SWEEPS NodeModel.*
  SLOW NodeBackup.TheSurvivorOfA* NodeForward.LargeAndMany* NodePrometheus.*)
# Writes the folders testdata/formats/*/recipes.
vigil_program(write_recipes SOURCES write_recipes_main.cc LINK vigil::vigil)
# A process of its own, whose memory is measured.
vigil_test(node_memory_test integration SOURCES node/memory_test.cc LINK vigil_live vigil_test_group
  SLOW NodeMemory.LargeValues*)

# network/: who is let in and who is not, slow links, silent peers.
vigil_test(network_test integration SOURCES network/*.cc EXCEPT "/host_name_test.cc$"
  LINK vigil_live vigil_fakes vigil_replication_grpc OpenSSL::SSL
  SLOW NodeFullSync.ASyncLongerThan* */NodeFullSyncBytes.*/0
    NodeSecurity.CertificatesInMemory*)
# A process of its own, which gets another /etc/hosts.
vigil_test(host_name_test integration SOURCES network/host_name_test.cc LINK vigil_live)

# These measure memory and short times, or flood the machine with connections: they run alone.
set_tests_properties(node_memory_test network_test PROPERTIES RUN_SERIAL TRUE)

# guest/: a node in somebody else's process, on their disk and in their network.
vigil_test(guest_test integration SOURCES guest/*.cc
  LINK vigil_live vigil_recipes vigil_test_group vigil_fakes SLOW *Slow.*)
# Its vigil::testing would hide GoogleTest's namespace from the other files.
set_source_files_properties(guest/registry_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# Nodes in processes of their own, which are killed, paused, cut off and upgraded.
set(operator_files "/(bad_input|cli|recipes)_test.cc$")
vigil_test(process_test cluster SOURCES *_test.cc EXCEPT "_parts_test.cc$|${operator_files}"
  LINK vigil_live vigil_recipes
  SLOW Chaos.NothingIsLost* Chaos.CutsInOneDirection* Chaos.WithoutNamespaces*
    Chaos.FaultsDuringTheRecoveries* Chaos.TheDefaults*
    Demo.Replica* Demo.MasterAndReplica* Demo.AllKilled* Demo.FiveNodes* Demo.Planned*)
vigil_program(lone_writer SOURCES lone_writer_main.cc LINK vigil_live)
vigil_program(older_node SOURCES older_node_main.cc LINK vigil_live)
add_dependencies(process_test chaos lone_writer older_node three_node_demo)
target_compile_definitions(process_test PRIVATE
  VIGIL_CHAOS_BINARY="$<TARGET_FILE:chaos>"
  VIGIL_DEMO_BINARY="$<TARGET_FILE:three_node_demo>"
  VIGIL_LONE_WRITER="$<TARGET_FILE:lone_writer>"
  VIGIL_OLDER_NODE="$<TARGET_FILE:older_node>")

# What an operator does, with vigil-cli and by mistake.
vigil_test(operator_test integration SOURCES *_test.cc ONLY ${operator_files}
  LINK vigil_live vigil_recipes
  SLOW Cli.Steers*)
add_dependencies(operator_test lone_writer vigil-cli)
target_compile_definitions(operator_test PRIVATE
  VIGIL_CLI_BINARY="$<TARGET_FILE:vigil-cli>"
  VIGIL_LONE_WRITER="$<TARGET_FILE:lone_writer>")

# postgres/: the registry and guarded changes against a real PostgreSQL and PgBouncer.
if(VIGIL_BUILD_POSTGRES)
  vigil_program(postgres_driver SOURCES postgres/driver_main.cc LINK vigil_postgres_parts)
  add_test(NAME postgres_registry_test COMMAND ${Python3_EXECUTABLE} -B
    ${CMAKE_CURRENT_SOURCE_DIR}/postgres/registry_test.py $<TARGET_FILE:postgres_driver>)
  set_tests_properties(postgres_registry_test PROPERTIES LABELS integration TIMEOUT 900)
  add_dependencies(integration_tests postgres_driver)
  if(NOT VIGIL_SANITIZE)
    find_package(PostgreSQL REQUIRED)
    vigil_program(guard_service SOURCES postgres/guard_service_main.cc
      LINK vigil::postgres PostgreSQL::PostgreSQL)
    function(guard_test name label kills)
      add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/postgres/guard_test.py $<TARGET_FILE:guard_service> ${kills} ${ARGN})
      set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 1800)
      add_dependencies(${label}_tests guard_service)
    endfunction()
    guard_test(postgres_guard_test integration 60)
    guard_test(postgres_guard_test.slow slow 1000 -k killed_writer)
  endif()
endif()

# fleet/: replicas of examples/web_service under an orchestrator. The script runs several cases at a time.
if(VIGIL_BUILD_EXAMPLES AND NOT VIGIL_SANITIZE)
  vigil_program(fleet_client SOURCES fleet/client_main.cc LINK vigil::vigil)
  function(fleet_test name label suite)
    add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tests/cluster/fleet/fleet_test.py
      $<TARGET_FILE_DIR:hello>/web_service $<TARGET_FILE:vigil-cli> $<TARGET_FILE:fleet_client> ${suite})
    set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 900 SKIP_RETURN_CODE 77)
    add_dependencies(${label}_tests fleet_client vigil-cli)
  endfunction()
  fleet_test(fleet_test integration short)
  fleet_test(fleet_test.registry integration registry)
  fleet_test(fleet_test.slow slow long)
  fleet_test(fleet_test.large slow large)
  set_tests_properties(fleet_test.large PROPERTIES RUN_SERIAL TRUE)
endif()
