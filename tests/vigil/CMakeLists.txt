# The files *_group_test.cc have real replicators and engines, in one process.
vigil_test(front_test unit
  SOURCES *.cc */*.cc EXCEPT "${VIGIL_GRPC_FILES}|/tests/vigil/(collections|recipes|redis|server|testing)/"
  TOGETHER write+forward+read watch+tasks node+client+config+control+metrics+rpc
  LINK vigil_engine_group)

# The edge for forwarded writes, over a Unix socket.
vigil_test(front_grpc_test unit
  SOURCES */*.cc ONLY ${VIGIL_GRPC_FILES} TOGETHER rpc+forward
  LINK vigil_node vigil_front_grpc vigil_fakes)

# vigil::testing. Without directories it starts neither gRPC nor RocksDB.
vigil_test(testing_test unit PRIVATE_STORE SOURCES testing/*.cc
  LINK vigil_test_group vigil_memory_storage vigil_recipes
  CRASH *.WithDirectories*
  SWEEPS SafeDefaultsInRealTime.*)

add_subdirectory(collections)
add_subdirectory(recipes)

# g++ 12 warns of the constructor of its own std::stop_source.
foreach(program IN ITEMS front_test recipes_test)
  target_compile_options(${program} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endforeach()
