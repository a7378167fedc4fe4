# Real processes, real sockets, real disks. Replication and failover have the label "cluster", and
# the rest "integration". Cases that take long and repeat a feature have the label "slow".
vigil_library(vigil_live SOURCES live_*.cc program_run.cc PCH vigil_test_pch
  LINK vigil_process vigil_node GTest::gmock)

# chaos/: three processes with a network and a disk each, and everything that can go wrong.
vigil_library(vigil_chaos SOURCES chaos/*.cc EXCEPT "/(main|interposed_clock|checker_test).cc$"
  LINK vigil_recipes vigil_node_process absl::flat_hash_map)
vigil_program(chaos SOURCES chaos/main.cc chaos/interposed_clock.cc LINK vigil_chaos)

# The tools of these tests, not the library.
vigil_test(cluster_parts_test unit SOURCES *_parts_test.cc chaos/checker_test.cc
  LINK vigil_chaos vigil_demo)

# node/: the application's view of one node, and of three.
vigil_test(node_api_test "cluster;smoke" SOURCES node/*.cc EXCEPT "/memory_test.cc$"
  LINK vigil_live vigil_test_group vigil_engine_model vigil_fakes
  SPLIT NodeHanging* NodeDamage* NodeRecovery.*
  SWEEPS NodeModel.*
  SLOW NodeBackup.TheSurvivorOfA* NodeForward.LargeAndMany* NodePrometheus.*)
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

# Nodes in processes of their own, which are killed, paused, cut off and upgraded.
set(operator_files "/(bad_input|cli|recipes)_test.cc$")
vigil_test(process_test cluster SOURCES *_test.cc EXCEPT "_parts_test.cc$|${operator_files}"
  LINK vigil_live vigil_recipes
  SLOW Chaos.NothingIsLost* Chaos.CutsInOneDirection* Chaos.WithoutNamespaces*
    Chaos.FaultsDuringTheRecoveries*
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

# fleet/: replicas of examples/web_service under an orchestrator. The script runs several cases at a time.
if(VIGIL_BUILD_EXAMPLES AND NOT VIGIL_SANITIZE)
  vigil_program(fleet_client SOURCES fleet/client_main.cc LINK vigil::vigil)
  function(fleet_test name label suite)
    add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/fleet/fleet_test.py
      $<TARGET_FILE_DIR:hello>/web_service $<TARGET_FILE:vigil-cli> $<TARGET_FILE:fleet_client> ${suite})
    set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 900 SKIP_RETURN_CODE 77)
    add_dependencies(${label}_tests fleet_client vigil-cli)
  endfunction()
  fleet_test(fleet_test integration short)
  fleet_test(fleet_test.slow slow long)
endif()

# vigil-server, with Redis' own clients. Debian's python3-redis is for Debian's Python.
# Each script runs alone, because it runs several of its cases at a time.
if(VIGIL_BUILD_REDIS)
  find_program(VIGIL_PYTHON_WITH_REDIS python3 HINTS /usr/bin NO_CMAKE_PATH REQUIRED)
  function(server_test name labels script)
    add_test(NAME ${name} COMMAND ${VIGIL_PYTHON_WITH_REDIS} -B
      ${CMAKE_CURRENT_SOURCE_DIR}/${script} $<TARGET_FILE:vigil-server> ${ARGN})
    set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT 900 RUN_SERIAL TRUE
      SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment};VIGIL_SANITIZE=${VIGIL_SANITIZE}")
    foreach(label IN LISTS labels)
      add_dependencies(${label}_tests vigil-server vigil-cli)
    endforeach()
  endfunction()
  server_test(vigil_server_test "server;smoke" vigil_server_test.py)
  server_test(migration_test "server;smoke" migration_test.py Following Switch)
  server_test(server_ports_test "server;smoke" server_ports_test.py)
  server_test(dashboard_test "server;smoke" dashboard_test.py Page Terminal)
  server_test(real_clients_test "server;smoke" real_clients_test.py DebianClients)
  if(NOT VIGIL_SANITIZE)
    server_test(monitoring_test integration monitoring_test.py Names)
    server_test(alerts_test integration alerts_test.py)
    server_test(server_chaos_test integration server_chaos_test.py
      --server quorum-durable --seed 2 --seconds 0 --recoveries two_full_syncs
      --second-fault lose_master_disk)
    # Each mode with and without disks, and with and without a memory limit (an even seed).
    function(long_server_chaos name)
      server_test(server_chaos_test.${name} slow server_chaos_test.py --seconds 120 ${ARGN})
    endfunction()
    long_server_chaos(strict --server quorum-durable --seed 4)
    long_server_chaos(strict_no_disks --server quorum --no-disks --seed 5)
    long_server_chaos(available --server memory --seed 7)
    long_server_chaos(available_no_disks --server memory --no-disks --seed 8)
    server_test(monitoring_test.slow slow monitoring_test.py InPrometheus)
    # The allocators of the sanitizers are not safe across a fork.
    server_test(rdb_files_test integration rdb_files_test.py)
    server_test(migration_test.slow slow migration_test.py NewRedis Valkey)
    server_test(real_tools_test integration real_clients_test.py Exporter Twemproxy)
    server_test(real_clients_test.slow slow real_clients_test.py NpmClients)
    if(VIGIL_BUILD_LUA)
      server_test(job_queues_test integration job_queues_test.py DebianQueues)
      server_test(job_queues_test.slow slow job_queues_test.py NpmQueues)
    endif()
    server_test(dashboard_test.slow slow dashboard_test.py InChromium)
    server_test(redis_demo slow ../../examples/redis_deployment/demo.py)

    # The release that a group must be able to upgrade from: 0.5. It is built once.
    set(old_commit 2896e2759cc97a076076afa40df0e443b52aacf7)
    set(old_folder ${PROJECT_BINARY_DIR}/old/${old_commit})
    set(old_server ${old_folder}/build/bin/vigil-server)
    set(old_application ${old_folder}/build/upgrade_application)
    add_custom_command(OUTPUT ${old_server} ${old_application} ${old_folder}/build/vigil/c/vigil-host
      DEPENDS upgrade/application.cc
      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/upgrade/build_old_version ${old_commit} ${old_folder}
        -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} "-DCMAKE_PREFIX_PATH=${CMAKE_PREFIX_PATH}"
        -DVIGIL_BUILD_LUA=${VIGIL_BUILD_LUA}
      COMMENT "Building the vigil-server of commit ${old_commit}" USES_TERMINAL VERBATIM)
    add_custom_target(old_server DEPENDS ${old_server})
    set_target_properties(old_server PROPERTIES OLD_FOLDER ${old_folder})
    add_dependencies(old_server vigil-server vigil-cli)  # two builds at once need twice the memory
    vigil_program(upgrade_application SOURCES upgrade/application.cc LINK vigil::vigil)
    add_dependencies(upgrade_tests old_server upgrade_application)
    server_test(rolling_upgrade_test upgrade rolling_upgrade_test.py ${old_server}
      $<TARGET_FILE:upgrade_application> ${old_application})
  endif()
endif()
