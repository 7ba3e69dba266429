# The folder structure, and the logic of ./run. `./run lint` runs lint_test.py, which needs the linters.
foreach(test api_misuse build_progress feature_versions json_text layers platform_all portability real_time rebuild run_script
             run_targets test_report test_selection upgrade_comparison varied_options)
  quorate_test(${test} COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py -v)
endforeach()
quorate_test(ccache_launcher COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/ccache_test.py -v)
if(TARGET cpu-time)
  quorate_test(cpu_time COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/cpu_time_test.py $<TARGET_FILE:cpu-time> -v)
endif()
set_tests_properties(api_misuse feature_versions PROPERTIES ENVIRONMENT CXX=${CMAKE_CXX_COMPILER})
quorate_quick_tests(json_text layers portability real_time varied_options)
