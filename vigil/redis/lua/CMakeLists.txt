# vigil_scripts: the commands for scripts, or those of a build without them. VIGIL_LUA_TARGETS are
# the parts of vigil::redis that are made here, and VIGIL_LUA_LIBRARIES what they need.
if(NOT VIGIL_BUILD_LUA)
  vigil_library(vigil_scripts SOURCES commands_absent.cc LINK vigil_redis_parts)
  set(VIGIL_LUA_TARGETS vigil_scripts PARENT_SCOPE)
  return()
endif()

# Lua must be compiled as C++, so that its errors run destructors.
find_path(VIGIL_LUA_INCLUDE lua5.1/lua.hpp)
find_library(VIGIL_LUA_LIBRARY lua5.1-c++)
find_library(VIGIL_LUA_CJSON_LIBRARY lua5.1-cjson)
find_library(VIGIL_LUA_BITOP_LIBRARY lua5.1-bitop)
if(NOT (VIGIL_LUA_INCLUDE AND VIGIL_LUA_LIBRARY AND VIGIL_LUA_CJSON_LIBRARY
        AND VIGIL_LUA_BITOP_LIBRARY))
  message(FATAL_ERROR "The scripts of vigil::redis need Lua 5.1 compiled as C++, with cjson and "
    "bit (Debian: liblua5.1-0-dev lua-cjson-dev lua-bitop-dev). "
    "To build without EVAL, set VIGIL_BUILD_LUA=OFF.")
endif()
set(libraries ${VIGIL_LUA_CJSON_LIBRARY} ${VIGIL_LUA_BITOP_LIBRARY} ${VIGIL_LUA_LIBRARY}
  OpenSSL::Crypto)

# The interpreter alone.
vigil_library(vigil_lua SOURCES *.cc sandbox/*.cc EXCEPT "/commands(_absent)?\\.cc$"
  LINK vigil_resp absl::cleanup ${libraries})
target_include_directories(vigil_lua SYSTEM PUBLIC ${VIGIL_LUA_INCLUDE}/lua5.1)

vigil_library(vigil_scripts SOURCES commands.cc LINK vigil_lua vigil_redis_parts)

set(VIGIL_LUA_TARGETS vigil_scripts vigil_lua PARENT_SCOPE)
set(VIGIL_LUA_LIBRARIES ${libraries} PARENT_SCOPE)
set(VIGIL_LUA_FLAGS " -llua5.1-cjson -llua5.1-bitop -llua5.1-c++ -lcrypto" PARENT_SCOPE)
