# Everything but a main: the group, what goes wrong, what must hold.
vigil_library(vigil_simulation SOURCES simulation.cc */*.cc EXCEPT "_test.cc$|/servers/"
  LINK vigil_collection_checks vigil_memory_storage vigil_recipes vigil_sentinel)
# Its using-directive is not meant for the other files.
set_source_files_properties(node/member.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

vigil_program(simulation_run SOURCES simulation_main.cc no_bugs.cc LINK vigil_simulation)

# The optimised tree of the benchmarks has only that program, for long runs.
if(NOT VIGIL_BUILD_TESTS)
  return()
endif()

vigil_test(simulation_test simulation
  SOURCES simulation_test.cc checks/*_test.cc
  LINK vigil_simulation
  SWEEPS Simulation.MembersComeAndGo Simulation.MembersMayHaveNoDisk Simulation.FullSyncsContinue*
    Simulation.ASecondFault* */WithRogueLeaders.* Simulation.KeepsTheInvariantsWithMoreSeeds
    Simulation.MastersHandOver Simulation.CacheNodesWithARegistry*
    Simulation.AGroupOutlivesTheLoss*
  EXHAUSTIVE Simulation.KeepsTheInvariantsWithManyMoreSeeds)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
set_tests_properties(simulation_test PROPERTIES PROCESSORS ${cores})  # each_seed.h
if(VIGIL_SANITIZE)
  set_tests_properties(simulation_test PROPERTIES TIMEOUT 2400)
else()
  set_tests_properties(simulation_test.sweeps PROPERTIES PROCESSORS ${cores})
endif()
set_tests_properties(simulation_test.exhaustive PROPERTIES TIMEOUT 3600 PROCESSORS ${cores})

if(TARGET vigil-server)
  vigil_test(deployment_test simulation SOURCES servers/*.cc LINK vigil_simulation vigil_server_cores
    SWEEPS Restarts.Sampled* Seeds/*/2 Seeds/*/3 Seeds/*/4 Seeds/*/5 Seeds/*/6 Seeds/*/7
    EXHAUSTIVE Restarts.AllCombinationsEndWithOneMasterOrAnExplanation)
  set_tests_properties(deployment_test.exhaustive PROPERTIES TIMEOUT 3600 PROCESSORS ${cores})
  if(VIGIL_SANITIZE)  # all would take hours: a second sample
    set_property(TEST deployment_test.exhaustive APPEND PROPERTY ENVIRONMENT "VIGIL_PART=1 307")
  endif()
endif()

# What follows runs without sanitizers only: simulation_test has the same code under them.
if(VIGIL_SANITIZE)
  return()
endif()

# Two processes, so that what depends on addresses or on a process' own hash differs.
add_test(NAME simulation_repeats COMMAND bash -c
  [=[one=$("$0" --seeds 30 --faults tiny_logs) &&
     two=$("$0" --seeds 30 --faults tiny_logs) && echo "$one" && [ "$one" = "$two" ]]=]
  $<TARGET_FILE:simulation_run>)
set_tests_properties(simulation_repeats PROPERTIES LABELS simulation TIMEOUT 600
  PROCESSORS ${cores})
add_dependencies(simulation_tests simulation_run)
