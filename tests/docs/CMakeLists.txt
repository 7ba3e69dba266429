# Tests of the manual: its generated pages are current, its links resolve, and its tutorial and examples work.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
foreach(test reference links fields getting_started examples security benchmarks)
  add_test(NAME docs_${test} COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py -v)
  set_tests_properties(
    docs_${test}
    PROPERTIES TIMEOUT 300
               ENVIRONMENT "QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen:${PROJECT_SOURCE_DIR};${QUORATE_BYTECODE}")
endforeach()
quorate_quick_tests(docs_links docs_fields)
quorate_test_needs(docs_links docs_fields docs_benchmarks)
quorate_test_needs(docs_getting_started docs_examples docs_security docs_reference PROGRAMS quorated quorate quorate-convert quorate-inspect)

set(guide_page ${PROJECT_SOURCE_DIR}/docs/guides/cpp-client.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${guide_page})
file(READ ${guide_page} guide)
string(REGEX MATCH "```cpp\n([^`]*kStrongLocal[^`]*)```" block "${guide}")
set(STRONG_LOCAL_EXAMPLE "${CMAKE_MATCH_1}")
string(REGEX MATCH "```cpp\n([^`]*idempotency_key[^`]*)```" block "${guide}")
set(IDEMPOTENCY_EXAMPLE "${CMAKE_MATCH_1}")
configure_file(cpp_guide.cc.in cpp_guide.cc @ONLY)
add_executable(cpp-guide ${CMAKE_CURRENT_BINARY_DIR}/cpp_guide.cc)
target_link_libraries(cpp-guide PRIVATE checkout_paths quorate_testing)
quorate_optimize(0 cpp-guide)
quorate_share_headers(0 cpp-guide)
add_test(NAME docs_cpp_guide COMMAND cpp-guide)
set_tests_properties(docs_cpp_guide PROPERTIES TIMEOUT 300 LABELS docs)
quorate_test_needs(docs_cpp_guide PROGRAMS cpp-guide quorated)
