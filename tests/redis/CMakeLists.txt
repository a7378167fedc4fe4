# Sessions without sockets, on a private store.
vigil_test(redis_test unit SOURCES *_test.cc EXCEPT "/(differential|port)_test.cc$"
  LINK vigil_redis_parts vigil_node)
