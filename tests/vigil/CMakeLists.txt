# The files *_group_test.cc have real replicators and engines, in one process.
vigil_test(front_test unit
  SOURCES *.cc */*.cc EXCEPT "${VIGIL_GRPC_FILES}|/tests/vigil/(collections|redis|server)/"
  LINK vigil_engine_group)

# The edge for forwarded writes, over a Unix socket.
vigil_test(front_grpc_test unit
  SOURCES */*.cc ONLY ${VIGIL_GRPC_FILES}
  LINK vigil_front_grpc)

add_subdirectory(collections)
