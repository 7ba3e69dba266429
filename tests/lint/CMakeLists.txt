# The folder structure, and the logic of ./run. `./run lint` runs lint_test.py, which needs the linters.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME ccache_launcher COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/ccache_test.py -v)
add_test(NAME layers COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/layers_test.py -v)
add_test(NAME portability COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/portability_test.py -v)
add_test(NAME platform_all COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/platform_all_test.py -v)
add_test(NAME run_script COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/run_script_test.py -v)
# Checks that each target still compiles as one file, as in a first build. See cmake/Targets.cmake.
add_test(NAME as_one COMMAND ${CMAKE_COMMAND} --build ${CMAKE_BINARY_DIR} --target as_one)
set_tests_properties(as_one PROPERTIES TIMEOUT 900)
