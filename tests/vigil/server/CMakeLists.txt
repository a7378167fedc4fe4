# The parts of vigil-server that need no network. tests/server runs the program.
vigil_test(server_test unit PRIVATE_STORE SOURCES *_test.cc EXCEPT "/node_folder_test.cc$"
  LINK vigil_server_parts vigil_rdb_files vigil_recipes vigil_test_group)

# It opens directories, and so starts RocksDB.
vigil_test(node_folder_test unit SOURCES node_folder_test.cc
  LINK vigil_server_parts vigil_rdb_files vigil_recipes vigil_test_group)
