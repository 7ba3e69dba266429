# Tests of the manual: its generated pages are current, its links resolve, and its tutorial and examples work.
quorate_test_needs(docs_getting_started docs_examples docs_security docs_reference PROGRAMS quorated quorate quorate-convert quorate-inspect)
foreach(test reference links fields getting_started examples security benchmarks)
  quorate_test(docs_${test} COMMAND ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py -v)
  set_tests_properties(
    docs_${test}
    PROPERTIES TIMEOUT 300
               ENVIRONMENT "QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen:${PROJECT_SOURCE_DIR}")
endforeach()
quorate_quick_tests(docs_links docs_fields)

set(guide_page ${PROJECT_SOURCE_DIR}/docs/guides/cpp-client.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${guide_page})
file(READ ${guide_page} guide)
string(REGEX MATCH "```cpp\n([^`]*kStrongLocal[^`]*)```" block "${guide}")
set(STRONG_LOCAL_EXAMPLE "${CMAKE_MATCH_1}")
string(REGEX MATCH "```cpp\n([^`]*idempotency_key[^`]*)```" block "${guide}")
set(IDEMPOTENCY_EXAMPLE "${CMAKE_MATCH_1}")
string(REGEX MATCH "```cpp\n([^`]*client.Mirror[^`]*)```" block "${guide}")
set(MIRROR_EXAMPLE "${CMAKE_MATCH_1}")
configure_file(cpp_guide.cc.in cpp_guide.cc @ONLY)
add_executable(cpp-guide ${CMAKE_CURRENT_BINARY_DIR}/cpp_guide.cc)
target_link_libraries(cpp-guide PRIVATE checkout_paths quorate_testing)
quorate_optimize(0 cpp-guide)
quorate_share_headers(0 cpp-guide)
quorate_test(docs_cpp_guide COMMAND cpp-guide NEEDS quorated)
set_tests_properties(docs_cpp_guide PROPERTIES TIMEOUT 300 LABELS docs)
