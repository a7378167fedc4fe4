# What is pure in vigil-server. tests/cluster runs the program.
vigil_test(server_test unit SOURCES *_test.cc LINK vigil_master_view vigil_node)
