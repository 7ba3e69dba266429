# Tests of the whole-system simulation in jepsen/simulator.
if(NOT TARGET quorate-simulation)
  quorate_test(whole_simulation COMMAND ${CMAKE_COMMAND} -E echo "SKIPPED: the simulation needs x86-64 without sanitizers")
  set_tests_properties(whole_simulation PROPERTIES SKIP_REGULAR_EXPRESSION SKIPPED)
  return()
endif()

# These tests only compute, and no result depends on real time.
function(quorate_whole_test name subject)
  quorate_test(${name} COMMAND ${QUORATE_LOW_PRIORITY} ${Python3_EXECUTABLE} -u ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py -v ${ARGN}
               NEEDS ${QUORATE_CLUSTER_PROGRAMS} ${QUORATE_HARNESS_PROGRAMS} ${QUORATE_SIMULATION_PROGRAMS}
                     quorate-callers quorate-job-queue quorate-library quorated-controls)
  set_tests_properties(${name} PROPERTIES TIMEOUT ${QUORATE_LOW_PRIORITY_TIMEOUT} COST 300 RESOURCE_LOCK whole ENVIRONMENT
    "QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen")
endfunction()

quorate_test_needs(whole_situations PROGRAMS quorate-sim)
foreach(subject allowances calls links ports replies search settings situations summary unprivileged values world)
  quorate_whole_test(whole_${subject} ${subject})
endforeach()
quorate_slow_tests(whole_allowances whole_links whole_situations)
# These files are partly slow: they mark some methods with @slow.
foreach(subject controls everyday mistakes replay stories)
  quorate_whole_test(whole_${subject} ${subject} --slow omit)
  quorate_whole_test(whole_${subject}_slow ${subject} --slow only)
  quorate_slow_tests(whole_${subject}_slow)
endforeach()
# The locks keep these tests from filling ctest's slots while they wait for the CPU. Two queues of similar length keep two cores
# busy at the end.
set_tests_properties(whole_links whole_mistakes whole_ports whole_replay whole_replies whole_search whole_situations
                     whole_stories whole_values whole_world
                     whole_everyday_slow whole_mistakes_slow whole_replay_slow whole_stories_slow PROPERTIES RESOURCE_LOCK whole_second)
