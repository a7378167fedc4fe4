set(with_sockets "/(differential|forwarding|port)_test.cc$")

# Sessions without sockets, on a private store.
vigil_test(redis_test unit SOURCES *_test.cc EXCEPT "${with_sockets}|/(threads|c_api|c_cache|shared_node)_test.cc$"
  LINK vigil_redis_parts vigil_recipes vigil_rdb_files vigil_test_group)

# Many clients on many threads, over a Unix socket; and the C API. Also for ThreadSanitizer.
vigil_test(redis_threads_test unit PRIVATE_STORE SOURCES threads_test.cc c_api_test.cc c_cache_test.cc shared_node_test.cc
  LINK vigil_c_parts vigil_redis_parts vigil_recipes vigil_node vigil_process vigil_fakes)

# Append-only files, and a group that follows a scripted Redis.
vigil_test(redis_replica_test unit PRIVATE_STORE SOURCES replica/*.cc
  LINK vigil_redis_replica vigil_recipes vigil_test_group)

# Real sockets, a real group, and the real Redis.
if(VIGIL_BUILD_EXAMPLES AND VIGIL_BUILD_TOOLS)
  vigil_test(redis_port_test "integration;smoke" SOURCES forwarding_test.cc port_test.cc
    LINK vigil_redis_parts vigil_recipes vigil_live vigil_test_group vigil_fakes
    SLOW RedisPort.TenThousand*)
  if(VIGIL_SANITIZE)
    set(slow_again SLOW *.ThroughAReplica*)  # redis_port_test shows it the forwarding
  endif()
  vigil_test(differential_test "integration;smoke" SOURCES differential_test.cc differential/*.cc
    LINK vigil_redis_parts vigil_recipes vigil_live vigil_test_group ${slow_again})
endif()

if(VIGIL_BUILD_LUA)
  # The interpreter alone, without a node and on one thread.
  if(NOT VIGIL_SANITIZE STREQUAL "thread")
    vigil_test(lua_test unit SOURCES lua/*_test.cc EXCEPT /commands_test LINK vigil_lua)
  endif()
  if(TARGET redis_test)
    vigil_sources(redis_test SOURCES lua/commands_test.cc PCH vigil_test_pch)
  endif()
  target_compile_definitions(redis_threads_test PRIVATE VIGIL_HAS_LUA)
  if(TARGET redis_port_test)
    target_compile_definitions(redis_port_test PRIVATE VIGIL_HAS_LUA)
    target_compile_definitions(differential_test PRIVATE VIGIL_HAS_LUA)
  endif()
endif()
