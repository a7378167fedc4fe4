# vigil-server, with Redis' own clients. Debian's python3-redis is for Debian's Python.
# Each script runs alone, because it runs several of its cases at a time.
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
server_test(users_input_test integration users_input_test.py)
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

  # The release that a group must be able to upgrade from: 0.8. It is built once.
  set(old_commit 32885da209ea2c38206317d4467d5b9d1d561896)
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
  fleet_test(fleet_test.upgrade upgrade upgrade)
  set_tests_properties(fleet_test.upgrade PROPERTIES
    ENVIRONMENT OLD_WEB_SERVICE=${old_folder}/build/examples/web_service)
endif()
