# Installs into a temporary prefix; builds, links and runs an application against it.
if(NOT TARGET vigil OR NOT VIGIL_INSTALL)
  return()
endif()
add_test(NAME install.consumer COMMAND ${CMAKE_COMMAND}
  -D SOURCE=${PROJECT_SOURCE_DIR}
  -D BUILD=${PROJECT_BINARY_DIR}
  -D WORK=${CMAKE_CURRENT_BINARY_DIR}/work
  -D CXX=${CMAKE_CXX_COMPILER}
  -D PYTHON=${Python3_EXECUTABLE}
  -P ${CMAKE_CURRENT_SOURCE_DIR}/install_test.cmake)
set_tests_properties(install.consumer PROPERTIES LABELS install TIMEOUT 300)
add_dependencies(install_tests vigil)
