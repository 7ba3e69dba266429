# Tests of the whole-system simulation in jepsen/simulator.
if(NOT TARGET quorate-simulation)
  quorate_test(whole_simulation COMMAND ${CMAKE_COMMAND} -E echo "SKIPPED: the simulation needs x86-64 without sanitizers")
  set_tests_properties(whole_simulation PROPERTIES SKIP_REGULAR_EXPRESSION SKIPPED)
  return()
endif()

quorate_test_needs(whole_situations PROGRAMS quorate-sim)
# They only compute, and no result depends on real time.
foreach(test allowances calls controls everyday links mistakes ports replay replies search settings situations stories summary unprivileged values world)
  quorate_test(whole_${test} COMMAND ${QUORATE_LOW_PRIORITY} ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py -v
               NEEDS ${QUORATE_CLUSTER_PROGRAMS} ${QUORATE_HARNESS_PROGRAMS} ${QUORATE_SIMULATION_PROGRAMS}
                     quorate-callers quorate-job-queue quorate-library quorated-controls)
  set_tests_properties(whole_${test} PROPERTIES TIMEOUT ${QUORATE_LOW_PRIORITY_TIMEOUT} COST 300 RESOURCE_LOCK whole ENVIRONMENT
    "QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen")
endforeach()
# The locks keep these tests from filling ctest's slots while they wait for the CPU. Two queues keep two cores busy at the end.
set_tests_properties(whole_mistakes whole_situations whole_stories whole_values whole_world PROPERTIES RESOURCE_LOCK whole_second)
