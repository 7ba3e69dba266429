# Checks that another project can build against the client library in every supported way.
# It mostly compiles, but also starts a node, so its priority is not the lowest.
quorate_test(install_client NEEDS quorated quorate_client quorate_testing
             COMMAND nice -n 10 ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py
                     ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER} ${CMAKE_COMMAND})
set_tests_properties(install_client PROPERTIES TIMEOUT ${QUORATE_LOW_PRIORITY_TIMEOUT} COST 300)

quorate_test(install_dependencies NEEDS quorate_client quorate_testing
             COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/dependencies_test.py
                     ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER} ${CMAKE_COMMAND})
