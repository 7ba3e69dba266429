# Tests of the manual: its generated pages are current, its links resolve, and its tutorial and examples work.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
foreach(test reference links getting_started examples benchmarks)
  add_test(NAME docs_${test} COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py -v)
  set_tests_properties(
    docs_${test}
    PROPERTIES TIMEOUT 300
               ENVIRONMENT "QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen:${PROJECT_SOURCE_DIR};PYTHONDONTWRITEBYTECODE=1")
endforeach()
quorate_quick_tests(docs_links)
quorate_test_needs(docs_links docs_benchmarks)
quorate_test_needs(docs_getting_started docs_examples docs_reference PROGRAMS quorated quorate quorate-convert quorate-inspect)
