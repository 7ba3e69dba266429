quorate_test(ops_rules COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/rules_test.py -v Rules)
quorate_test(ops_vanishing_series COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/rules_test.py -v VanishingSeries)
set_tests_properties(ops_rules ops_vanishing_series PROPERTIES TIMEOUT 180)
quorate_slow_tests(ops_vanishing_series)
foreach(test dashboard man_pages rejection_table)
  quorate_test(ops_${test} COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py -v
               NEEDS quorated quorate quorate-convert quorate-inspect)
  set_tests_properties(
    ops_${test}
    PROPERTIES TIMEOUT 180
               ENVIRONMENT "QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${PROJECT_SOURCE_DIR}")
endforeach()
quorate_test(ops_image_tags COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/image_tags_test.py ${PROJECT_VERSION})
quorate_test(ops_bundle_runtime COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/bundle_runtime_test.py ${CMAKE_CXX_COMPILER})
quorate_python_test(ops_container container_test.py)
