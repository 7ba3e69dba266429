# The folder structure, and the logic of ./run. `./run lint` runs lint_test.py, which needs the linters.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME ccache_launcher COMMAND ${Python3_EXECUTABLE} -B -u ${CMAKE_CURRENT_SOURCE_DIR}/ccache_test.py -v)
add_test(NAME layers COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/layers_test.py -v)
add_test(NAME varied_options COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/varied_options_test.py -v)
add_test(NAME portability COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/portability_test.py -v)
add_test(NAME platform_all COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/platform_all_test.py -v)
add_test(NAME run_script COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/run_script_test.py -v)
foreach(test api_misuse build_progress feature_versions json_text real_time rebuild run_targets test_report test_targets upgrade_comparison)
  add_test(NAME ${test} COMMAND ${Python3_EXECUTABLE} -B -u ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py -v)
endforeach()
set_tests_properties(api_misuse feature_versions PROPERTIES ENVIRONMENT CXX=${CMAKE_CXX_COMPILER})
quorate_quick_tests(feature_versions json_text layers portability real_time varied_options)
quorate_test_needs(api_misuse build_progress ccache_launcher feature_versions json_text layers platform_all portability real_time rebuild
                   run_script run_targets test_report test_targets upgrade_comparison varied_options)
# Checks that each target that is split still compiles as one file. See cmake/Split.cmake.
add_test(NAME as_one COMMAND ${CMAKE_COMMAND} --build ${CMAKE_BINARY_DIR} --target as_one)
set_tests_properties(as_one PROPERTIES TIMEOUT 900)
