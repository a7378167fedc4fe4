# vigil-cli. It reaches data only through the API.
find_package(CLI11 CONFIG)
if(NOT CLI11_FOUND)
  message(FATAL_ERROR "vigil-cli needs CLI11 (Debian: libcli11-dev). "
    "To build only the library, set VIGIL_BUILD_TOOLS=OFF.")
endif()

vigil_tool(vigil-cli SOURCES *.cc
  LINK vigil_dashboard vigil vigil_base CLI11::CLI11 absl::strings absl::str_format)
