# What a new user does first: installs the library, copies code from the documents, and runs
# the examples.

# install_test(NAME LABEL SCRIPT arguments...)
function(install_test name label script)
  add_test(NAME install.${name}
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  set_tests_properties(install.${name} PROPERTIES LABELS "${label}" TIMEOUT 900)
endfunction()

if(VIGIL_INSTALL)
  install_test(package "install;package" package_test.py ${PROJECT_BINARY_DIR} Installed Sources)
  add_dependencies(install_tests package_tests)
  add_dependencies(package_tests vigil)
  if(VIGIL_BUILD_REDIS)
    add_dependencies(package_tests vigil_redis)
  endif()
  if(VIGIL_BUILD_TOOLS)
    add_dependencies(package_tests vigil-cli)
  endif()
  if(TARGET vigil-server)
    add_dependencies(package_tests vigil-server)
  endif()
  # Libraries from elsewhere are in no package that it could depend on.
  if(RocksDB_DIR MATCHES "^/usr/lib/")
    install_test(deb install package_test.py ${PROJECT_BINARY_DIR} Debian)
  else()
    add_test(NAME install.deb COMMAND ${CMAKE_COMMAND} -E echo "skipped: RocksDB is not Debian's")
    set_tests_properties(install.deb PROPERTIES LABELS install SKIP_REGULAR_EXPRESSION "skipped")
  endif()
  install_test(fetched slow package_test.py ${PROJECT_BINARY_DIR} Fetched)
  set_tests_properties(install.fetched PROPERTIES RUN_SERIAL TRUE)
endif()
if(VIGIL_BUILD_EXAMPLES)
  install_test(examples install examples_test.py $<TARGET_FILE_DIR:hello>)
  add_dependencies(install_tests hello cache counter change_stream leaderboard job_queue
    lock leader rate_limiter sessions)
endif()
