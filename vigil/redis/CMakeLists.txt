# vigil::redis, the Redis port. It reaches data only through the API of vigil::vigil.
find_path(VIGIL_ASIO_INCLUDE asio.hpp)
if(NOT VIGIL_ASIO_INCLUDE)
  message(FATAL_ERROR "vigil::redis needs asio (Debian: libasio-dev). "
    "To build without it, set VIGIL_BUILD_REDIS=OFF.")
endif()
set(absl_parts cord flat_hash_map statusor str_format strings time)
list(TRANSFORM absl_parts PREPEND absl::)

# The RESP protocol, without any commands.
vigil_library(vigil_resp SOURCES resp/*.cc LINK ${absl_parts})

# Users, redis.conf and sentinel.conf.
vigil_library(vigil_redis_config SOURCES acl/*.cc config/*.cc
  LINK vigil_resp vigil_base OpenSSL::Crypto)

# The port with its internal headers, for tests and programs. They must link the recipes and the
# node after this library.
vigil_library(vigil_redis_parts
  SOURCES pubsub/*.cc dispatch/*.cc session/*.cc types/*.cc types/*/*.cc recipes/*.cc commands/*.cc
    net/*.cc
  LINK vigil_redis_config vigil_rdb_parts vigil_base OpenSSL::SSL)
target_include_directories(vigil_redis_parts SYSTEM PRIVATE ${VIGIL_ASIO_INCLUDE})

add_subdirectory(lua)
target_link_libraries(vigil_redis_parts INTERFACE vigil_scripts)

# Connections to other servers, and following them.
vigil_library(vigil_resp_client SOURCES client/*.cc LINK vigil_resp vigil_base OpenSSL::SSL)
vigil_library(vigil_redis_replica SOURCES replica/*.cc LINK vigil_resp_client vigil_redis_parts)

add_library(vigil_redis $<TARGET_OBJECTS:vigil_resp> $<TARGET_OBJECTS:vigil_redis_parts>
  $<TARGET_OBJECTS:vigil_redis_config> $<TARGET_OBJECTS:vigil_resp_client>
  $<TARGET_OBJECTS:vigil_redis_replica>)
add_library(vigil::redis ALIAS vigil_redis)
target_link_libraries(vigil_redis PUBLIC vigil_rdb PRIVATE ${absl_parts} OpenSSL::SSL Threads::Threads)
foreach(part IN LISTS VIGIL_LUA_TARGETS)
  target_sources(vigil_redis PRIVATE $<TARGET_OBJECTS:${part}>)
endforeach()
if(VIGIL_BUILD_LUA)
  target_sources(vigil_redis PRIVATE ${VIGIL_LUA_OBJECT})
  add_dependencies(vigil_redis vigil_lua)
  target_link_libraries(vigil_redis PRIVATE OpenSSL::Crypto)
endif()
set_target_properties(vigil_redis PROPERTIES EXPORT_NAME redis LINKER_LANGUAGE CXX)
if(BUILD_SHARED_LIBS)
  # Link private copies of these objects, because libvigil.so does not export them.
  target_sources(vigil_redis PRIVATE $<TARGET_OBJECTS:vigil_base> $<TARGET_OBJECTS:vigil_rdb_parts>)
  foreach(property IN ITEMS LINK_OPTIONS LINK_DEPENDS VERSION SOVERSION INSTALL_RPATH_USE_LINK_PATH)
    get_target_property(value vigil ${property})
    set_target_properties(vigil_redis PROPERTIES ${property} "${value}")
  endforeach()
  set_target_properties(vigil_redis PROPERTIES INSTALL_RPATH $ORIGIN)
endif()

if(VIGIL_INSTALL)
  install(TARGETS vigil_redis EXPORT vigilTargets)
  configure_file(vigil-redis.pc.in vigil-redis.pc @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/vigil-redis.pc
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endif()
