find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME ops_rules COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/rules_test.py -v)
set_tests_properties(ops_rules PROPERTIES TIMEOUT 180 ENVIRONMENT ${QUORATE_BYTECODE})
foreach(test dashboard man_pages rejection_table)
  add_test(NAME ops_${test} COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py -v)
  set_tests_properties(
    ops_${test}
    PROPERTIES TIMEOUT 180
               ENVIRONMENT "QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${PROJECT_SOURCE_DIR};${QUORATE_BYTECODE}")
endforeach()
add_test(NAME ops_image_tags COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/image_tags_test.py ${PROJECT_VERSION})
add_test(NAME ops_bundle_runtime COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/bundle_runtime_test.py
                                         ${CMAKE_CXX_COMPILER})
quorate_python_test(ops_container container_test.py)
quorate_test_needs(ops_rules ops_image_tags ops_bundle_runtime)
quorate_test_needs(ops_dashboard ops_man_pages ops_rejection_table PROGRAMS quorated quorate quorate-convert quorate-inspect)
