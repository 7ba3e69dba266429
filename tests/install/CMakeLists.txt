# Checks that another project can build against the client library in the given ways.
# It mostly compiles, but also starts a node, so its priority is not the lowest.
function(quorate_install_test name)
  quorate_test(${name} NEEDS quorated quorate_client quorate_testing
               COMMAND nice -n 10 ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py
                       ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER} ${CMAKE_COMMAND} ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${QUORATE_LOW_PRIORITY_TIMEOUT} COST 300)
endfunction()

quorate_install_test(install_package installed)
quorate_install_test(install_client as_folder from_git)
quorate_slow_tests(install_client)  # It compiles the library again.

quorate_test(install_dependencies NEEDS quorate_client quorate_testing
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/dependencies_test.py
                     ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER} ${CMAKE_COMMAND})
