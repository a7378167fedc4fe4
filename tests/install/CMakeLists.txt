# What a new user does first: installs the library, copies code from the documents, and runs
# the examples.
function(install_test name)
  add_test(NAME install.${name}
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${ARGN})
  set_tests_properties(install.${name} PROPERTIES LABELS install TIMEOUT 300)
endfunction()

if(VIGIL_INSTALL)
  install_test(consumer ${CMAKE_COMMAND} ${CMAKE_CXX_COMPILER} ${PROJECT_BINARY_DIR})
  add_dependencies(install_tests vigil)
endif()
if(VIGIL_BUILD_EXAMPLES)
  install_test(examples $<TARGET_FILE_DIR:hello>)
  add_dependencies(install_tests hello cache counter change_stream)
endif()
