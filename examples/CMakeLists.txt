# Small programs against a running cluster (./run cluster): how the client library is meant to be used.
foreach(example hello sessions_across_processes sla lock_with_fencing coroutine_pipeline spans follow_configuration)
  add_executable(example_${example} ${example}.cc)
  target_link_libraries(example_${example} PRIVATE quorate_client)
endforeach()
# GCC takes the frames of Boost's coroutines for freed by the wrong function where it inlines one half only.
target_compile_options(example_coroutine_pipeline PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)

# The program in README.md, as it stands there.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/README.md)
file(READ ${PROJECT_SOURCE_DIR}/README.md README)
string(REGEX MATCH "```cpp\n([^`]*)```" PROGRAM "${README}")
file(CONFIGURE OUTPUT readme.cc CONTENT "${CMAKE_MATCH_1}" @ONLY)
add_executable(example_readme ${CMAKE_CURRENT_BINARY_DIR}/readme.cc)
target_link_libraries(example_readme PRIVATE quorate_client)
