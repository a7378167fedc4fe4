# All targets, for the test that replays their seeds and corpora and, with VIGIL_FUZZ, for
# libFuzzer. A new decoder gets a NAME_fuzz.cc beside the others, and a corpus.
add_library(vigil_fuzz_targets OBJECT)
vigil_target(vigil_fuzz_targets SOURCES *_fuzz.cc PCH vigil_test_pch
  LINK vigil_server_parts vigil_recipes vigil_node vigil_front_grpc vigil_sentinel_grpc vigil_engine_rocksdb
    vigil_collection_checks ${VIGIL_ROCKSDB} GTest::gmock)
target_sources(vigil_fuzz_targets PRIVATE ${PROJECT_SOURCE_DIR}/vigil/c/journal_line.cc)
set_source_files_properties(${PROJECT_SOURCE_DIR}/vigil/c/journal_line.cc
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_include_directories(vigil_fuzz_targets PRIVATE ${VIGIL_XXHASH_INCLUDE})

vigil_test(fuzz_replay_test unit SOURCES replay_test.cc LINK vigil_fuzz_targets)

if(VIGIL_FUZZ)
  vigil_program(fuzz SOURCES fuzz_main.cc LINK vigil_fuzz_targets)
  target_compile_definitions(fuzz PRIVATE VIGIL_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_link_options(fuzz PRIVATE -fsanitize=fuzzer)
endif()
