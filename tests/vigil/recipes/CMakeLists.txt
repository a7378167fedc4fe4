vigil_test(recipes_test unit PRIVATE_STORE SOURCES *_test.cc
  LINK vigil_recipes vigil_test_group protobuf::libprotobuf
  ALL_SHARDS *InAGroup.* *DeathTest.* ProtectedDatabase.* *WithTheNode Tables.*)
# g++ 12 warns of the constructor of its own std::stop_source.
if(TARGET recipes_test AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(recipes_test PRIVATE -Wno-maybe-uninitialized)
endif()
