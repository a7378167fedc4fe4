# vigil-cli. It reaches data only through the API.
find_package(CLI11 CONFIG)
if(NOT CLI11_FOUND)
  message(FATAL_ERROR "vigil-cli needs CLI11 (Debian: libcli11-dev). "
    "To build only the library, set VIGIL_BUILD_TOOLS=OFF.")
endif()

# The commands in redis_*.cc need vigil::redis.
if(VIGIL_BUILD_REDIS)
  set(redis_part LINK vigil_redis_replica)
else()
  set(redis_part EXCEPT "/redis_[a-z]+\\.cc$" LINK)
endif()
vigil_tool(vigil-cli SOURCES *.cc
  ${redis_part} vigil_dashboard vigil_rdb vigil_base CLI11::CLI11 absl::strings absl::str_format)
target_compile_definitions(vigil-cli PRIVATE VIGIL_HAS_REDIS=$<BOOL:${VIGIL_BUILD_REDIS}>)
