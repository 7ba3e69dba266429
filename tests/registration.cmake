# Registers tests with ctest so that they can overlap. See "Parallel runs" in tests/README.md.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Cached bytecode halves the time that the harness takes to start. It stays out of the sources, which simulations mount.
set(QUORATE_BYTECODE PYTHONPYCACHEPREFIX=${CMAKE_BINARY_DIR}/bytecode)

# A prefix for commands that only compute. They get the CPU time that the tests with real processes leave.
set(QUORATE_LOW_PRIORITY nice -n 19)
# In seconds. It includes the time in which other tests have the CPU.
set(QUORATE_LOW_PRIORITY_TIMEOUT 3000)

# The programs of every test with a cluster, and the further ones of a test that runs the harness.
set(QUORATE_CLUSTER_PROGRAMS quorated quorate quorate-proxy quorate-hook quorate-dns-hook)
set(QUORATE_HARNESS_PROGRAMS quorate-workload quorate-check)
if(TARGET quorate-simulation)
  set(QUORATE_SIMULATION_PROGRAMS quorate-simulate quorate-simulation)
endif()

# quorate_test_needs(TESTS... [PROGRAMS TARGETS...]) adds to the programs that `./run test` builds for these tests.
# A test without this call needs everything, so the CMake cache is listed to mark a test that needs no program.
function(quorate_test_needs)
  cmake_parse_arguments(ARG "" "" "PROGRAMS" ${ARGN})
  list(TRANSFORM ARG_PROGRAMS REPLACE ".+" "$<TARGET_FILE:\\0>")
  set_property(TEST ${ARG_UNPARSED_ARGUMENTS} APPEND PROPERTY REQUIRED_FILES ${CMAKE_BINARY_DIR}/CMakeCache.txt ${ARG_PROGRAMS})
endfunction()

# quorate_quick_tests(TESTS...) adds tests to a plain `./run test`. They must pass on a busy machine.
function(quorate_quick_tests)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS quick)
  # The limit detects hangs. The longest of these tests compute for about a minute, and may get a twentieth of a core.
  set_property(TEST ${ARGN} PROPERTY TIMEOUT 3000)
endfunction()

# quorate_virtual_test(NAME TARGET ARGUMENTS...): a program that runs on virtual time, where this machine can run a simulation.
function(quorate_virtual_test name program)
  if(NOT QUORATE_SIMULATION_PROGRAMS OR CMAKE_CROSSCOMPILING_EMULATOR)
    add_test(NAME ${name} COMMAND ${program} ${ARGN})
    return()
  endif()
  add_test(NAME ${name} COMMAND env QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen
           ${QUORATE_BYTECODE} ${Python3_EXECUTABLE} -S ${PROJECT_SOURCE_DIR}/tests/support/virtual_time.py
           $<TARGET_FILE:${program}> ${ARGN})
  quorate_test_needs(${name} PROGRAMS ${QUORATE_SIMULATION_PROGRAMS})
endfunction()

# quorate_python_test(NAME SCRIPT [CLASSES...] [VIRTUAL]): a unittest file, or some of its classes, that may start clusters on
# free ports. These tests mostly wait, so their COST makes them start before the unit tests.
# VIRTUAL runs the file on virtual time, where this machine can run a simulation.
function(quorate_python_test name script)
  cmake_parse_arguments(ARG "VIRTUAL" "" "" ${ARGN})
  cmake_path(ABSOLUTE_PATH script)
  set(programs ${QUORATE_CLUSTER_PROGRAMS})
  if(ARG_VIRTUAL AND QUORATE_SIMULATION_PROGRAMS)
    list(PREPEND script ${PROJECT_SOURCE_DIR}/tests/support/virtual_time.py)
    list(APPEND programs ${QUORATE_SIMULATION_PROGRAMS})
  endif()
  # Linux may share the CPU by session (autogroup), and each node has its own. In ctest's session, all tests together would
  # get the share of one node. Ctrl-C does not reach another session, so the test is interrupted when ctest ends.
  add_test(NAME ${name} COMMAND setsid --wait setpriv --pdeathsig INT ${Python3_EXECUTABLE} -u ${script} -v
                                ${ARG_UNPARSED_ARGUMENTS})
  set(environment QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} QUORATE_DEADLINE=10s ${QUORATE_BYTECODE}
                  PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen:${PROJECT_SOURCE_DIR}/tests/integration)
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS integration COST 30 ENVIRONMENT "${environment}")
  quorate_test_needs(${name} PROGRAMS ${programs})
endfunction()
