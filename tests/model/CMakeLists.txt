# Model checkers for the membership, lease and poll rules. They share no code with the product. Each one also runs with injected
# bugs, which it must find.
add_executable(quorate-model-members
  members/describe.cc members/elections.cc members/leaders.cc members/logs.cc members/main.cc members/model.cc
  members/progress.cc members/scenarios.cc members/search.cc members/symmetry.cc)
add_executable(quorate-model-leases leases/main.cc leases/model.cc leases/search.cc leases/state.cc)
add_executable(quorate-model-polls polls/main.cc polls/model.cc polls/reader.cc polls/search.cc polls/state.cc)
foreach(model members leases polls)
  target_include_directories(quorate-model-${model} PRIVATE ${PROJECT_SOURCE_DIR})
  quorate_compile_as_one(quorate-model-${model})
  set_target_properties(quorate-model-${model} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()
quorate_test(model_members COMMAND ${QUORATE_LOW_PRIORITY} $<TARGET_FILE:quorate-model-members> --quiet)
quorate_test(model_leases COMMAND ${QUORATE_LOW_PRIORITY} $<TARGET_FILE:quorate-model-leases>)
quorate_test(model_polls COMMAND ${QUORATE_LOW_PRIORITY} $<TARGET_FILE:quorate-model-polls>)
set_tests_properties(model_members model_leases model_polls PROPERTIES TIMEOUT ${QUORATE_LOW_PRIORITY_TIMEOUT})
# No change of the product can affect their results.
quorate_slow_tests(model_members model_leases model_polls)
