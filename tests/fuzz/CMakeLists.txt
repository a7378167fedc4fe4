# vigil_fuzz(NAME LINK targets...): NAME_fuzz.cc as a test that replays its seeds and
# its corpus, and, with VIGIL_FUZZ, as a program of libFuzzer, too.
#
# A decoder that is new gets a NAME_fuzz.cc beside the others, a line below, and a corpus.
function(vigil_fuzz name)
  cmake_parse_arguments(ARG "" "" "LINK" ${ARGN})
  vigil_test(${name}_replay unit
    SOURCES ${name}_fuzz.cc replay_test.cc
    LINK ${ARG_LINK})
  if(VIGIL_FUZZ)
    add_executable(${name}_fuzz ${name}_fuzz.cc fuzz_main.cc)
    target_link_libraries(${name}_fuzz PRIVATE ${ARG_LINK} vigil_warnings)
    target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
    set_target_properties(${name}_fuzz PROPERTIES
      RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/fuzz)
  endif()
  foreach(program IN ITEMS ${name}_replay ${name}_fuzz)
    if(TARGET ${program})
      target_include_directories(${program} PRIVATE ${VIGIL_XXHASH_INCLUDE})
      target_link_libraries(${program} PRIVATE absl::strings)
      target_compile_definitions(${program} PRIVATE
        VIGIL_FUZZ_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}.txt")
    endif()
  endforeach()
endfunction()

vigil_fuzz(admin_wire LINK vigil_front_grpc)
vigil_fuzz(apply LINK vigil_engine)
vigil_fuzz(backup_manifest LINK vigil_engine)
vigil_fuzz(cell LINK vigil_engine)
vigil_fuzz(databases LINK vigil_engine)
vigil_fuzz(dropped_tail LINK vigil_replication)
vigil_fuzz(forwarding_wire LINK vigil_front_grpc)
vigil_fuzz(glob LINK vigil_engine)
vigil_fuzz(log LINK vigil_engine)
vigil_fuzz(option_text LINK vigil_front)
vigil_fuzz(record LINK vigil_engine)
if(VIGIL_BUILD_REDIS)
  vigil_fuzz(resp LINK vigil_resp)
endif()
vigil_fuzz(rewind LINK vigil_engine)
vigil_fuzz(rocksdb_rows LINK vigil_engine_rocksdb ${VIGIL_ROCKSDB})
vigil_fuzz(rocksdb_wal LINK vigil_engine_rocksdb ${VIGIL_ROCKSDB})
vigil_fuzz(member_state LINK vigil_replication)
vigil_fuzz(persistent_state LINK vigil_sentinel)
vigil_fuzz(replication_wire LINK vigil_replication_grpc)
vigil_fuzz(sentinel_wire LINK vigil_sentinel_grpc)
vigil_fuzz(write_errors LINK vigil_front)
vigil_fuzz(write_session LINK vigil_front)
