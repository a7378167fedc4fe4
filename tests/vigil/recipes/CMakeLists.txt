if(NOT VIGIL_ASIO_INCLUDE)
  set(without_asio EXCEPT "/asio_test.cc$")
endif()
vigil_test(recipes_test unit PRIVATE_STORE SOURCES *_test.cc ${without_asio}
  LINK vigil_recipes vigil_test_group protobuf::libprotobuf
  CRASH *.WithDirectories*)
if(VIGIL_ASIO_INCLUDE)
  target_include_directories(recipes_test SYSTEM PRIVATE ${VIGIL_ASIO_INCLUDE})
endif()
