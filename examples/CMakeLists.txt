# Small programs that show how to use the client library. They need a running cluster (./run cluster).
function(quorate_example name source)
  add_executable(example_${name} ${source})
  target_link_libraries(example_${name} PRIVATE quorate_client)
  quorate_share_headers(0 example_${name})
  quorate_optimize(0 example_${name})
endfunction()

foreach(example hello sessions_across_processes sla lock_with_fencing election coroutine_pipeline spans follow_configuration
                bank_transfer job_queue fleet)
  quorate_example(${example} ${example}.cc)
endforeach()
# GCC reports a false mismatch for Boost's coroutine frames if it inlines only one of operator new and operator delete.
target_compile_options(example_coroutine_pipeline PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)

# Compiles the program in README.md verbatim.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/README.md)
file(READ ${PROJECT_SOURCE_DIR}/README.md README)
string(REGEX MATCH "```cpp\n([^`]*)```" PROGRAM "${README}")
file(CONFIGURE OUTPUT readme.cc CONTENT "${CMAKE_MATCH_1}" @ONLY)
quorate_example(readme ${CMAKE_CURRENT_BINARY_DIR}/readme.cc)
