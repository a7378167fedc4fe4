# The Python package and vigil-host, in real processes.

# Debian's python3-redis is for Debian's Python.
find_program(VIGIL_PYTHON_WITH_REDIS python3 HINTS /usr/bin NO_CMAKE_PATH REQUIRED)
function(python_test name label)
  add_test(NAME python.${name} COMMAND ${VIGIL_PYTHON_WITH_REDIS} -B
    ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py $<TARGET_FILE:vigil_c> ${ARGN})
  set_tests_properties(python.${name} PROPERTIES LABELS ${label} TIMEOUT 900)
  add_dependencies(${label}_tests vigil-host)
endfunction()
python_test(node install)
python_test(host install)
if(TARGET old_server)
  python_test(host_upgrade upgrade $<TARGET_PROPERTY:old_server,OLD_FOLDER>)
endif()
python_test(cache install)
python_test(django install)
python_test(workers install)
if(VIGIL_BUILD_POSTGRES)
  python_test(registry integration)
  python_test(django_move integration)
endif()
vigil_program(push_jobs SOURCES push_jobs.cc LINK vigil)
python_test(recipes install $<TARGET_FILE:push_jobs>)
add_dependencies(install_tests push_jobs)
# It takes the licences of the libraries from Debian's packages.
if(RocksDB_DIR MATCHES "^/usr/lib/" AND NOT BUILD_SHARED_LIBS)
  python_test(wheel install)
endif()
