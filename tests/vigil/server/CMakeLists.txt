# The parts of vigil-server that need no network. tests/cluster runs the program.
vigil_test(server_test unit PRIVATE_STORE SOURCES *_test.cc
  LINK vigil_server_parts vigil_rdb_files vigil_recipes vigil_test_group)
