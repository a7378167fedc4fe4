# vigil_scripts: the scripting commands, or stubs in a build without Lua. VIGIL_LUA_TARGETS are
# the parts of vigil::redis that are made here, and VIGIL_LUA_OBJECT is Lua itself.
if(NOT VIGIL_BUILD_LUA)
  vigil_library(vigil_scripts SOURCES commands_absent.cc library_commands.cc LINK vigil_redis_parts)
  set(VIGIL_LUA_TARGETS vigil_scripts PARENT_SCOPE)
  return()
endif()

# The Lua archives are merged into one object of vigil::redis, with the symbols below redirected to
# sandbox/string_table.cc. Lua's shared library would not allow these symbols to be replaced.
set(replaced _Z12luaS_newlstrP9lua_StatePKcm stdin stdout stderr)
list(TRANSFORM replaced PREPEND --wrap=)
set(archives ${VIGIL_LUA_ARCHIVE} ${VIGIL_LUA_CJSON_ARCHIVE} ${VIGIL_LUA_BITOP_ARCHIVE})
set(object ${CMAKE_CURRENT_BINARY_DIR}/lua5.1.o)
add_custom_command(OUTPUT ${object}
  COMMAND ${CMAKE_LINKER} --relocatable -o ${object} ${replaced} --whole-archive ${archives}
  DEPENDS ${archives}
  VERBATIM)

# The interpreter, without the Redis commands.
vigil_library(vigil_lua SOURCES *.cc sandbox/*.cc
  EXCEPT "(commands|commands_absent|/catalog|/transaction_host)\\.cc$"
  LINK vigil_resp vigil_base absl::cleanup OpenSSL::Crypto)
target_sources(vigil_lua PRIVATE ${object})
target_include_directories(vigil_lua SYSTEM PUBLIC ${VIGIL_LUA_INCLUDE}/lua5.1)

vigil_library(vigil_scripts SOURCES *commands.cc catalog.cc transaction_host.cc
  LINK vigil_lua vigil_redis_parts)

set(VIGIL_LUA_TARGETS vigil_scripts vigil_lua PARENT_SCOPE)
set(VIGIL_LUA_OBJECT ${object} PARENT_SCOPE)
set(VIGIL_LUA_FLAGS " -lcrypto" PARENT_SCOPE)
