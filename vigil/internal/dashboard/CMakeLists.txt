# Code shared by vigil-cli and vigil-server. Both must link the node's library after this code.
vigil_library(vigil_http SOURCES http*.cc LINK vigil_base)

file(READ page.html page)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS page.html)
file(CONFIGURE OUTPUT page.cc @ONLY CONTENT [[
namespace vigil::dashboard {
extern const char kPageHtml[] = R"html(@page@)html";
}
]])

vigil_library(vigil_dashboard SOURCES *.cc EXCEPT "/http[a-z_]*\\.cc$"
  LINK vigil_http protobuf::libprotobuf)
target_sources(vigil_dashboard PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/page.cc)
