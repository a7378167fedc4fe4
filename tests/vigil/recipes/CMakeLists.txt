vigil_test(recipes_test unit PRIVATE_STORE SOURCES *_test.cc
  LINK vigil_recipes vigil_test_group protobuf::libprotobuf
  CRASH *.WithDirectories*)
