# Registers tests with ctest so that they can overlap. See "Parallel runs" in tests/README.md.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Gives each test a Ninja target, test_prep/NAME. CMake reads this variable in the top directory, so it is in the cache.
set(CMAKE_TEST_BUILD_DEPENDS ON CACHE INTERNAL "")

# Cached bytecode halves the time that the harness takes to start. It stays out of the sources, which simulations mount.
# With a prefix, Python also ignores the standard library's installed bytecode, so it must be allowed to write its own.
set(QUORATE_BYTECODE PYTHONPYCACHEPREFIX=set:${CMAKE_BINARY_DIR}/bytecode PYTHONDONTWRITEBYTECODE=unset:)

# Holds one file for each test, which tools/scripts/test_report.py reads.
set(QUORATE_CPU_TIMES ${CMAKE_BINARY_DIR}/cpu_times)

# A prefix for commands that only compute. They get the CPU time that the tests with real processes leave.
set(QUORATE_LOW_PRIORITY nice -n 19)
# In seconds. Such a command may get almost no CPU time until all other tests have ended, so this exceeds a whole run.
set(QUORATE_LOW_PRIORITY_TIMEOUT 7200)

# The programs of every test with a cluster, and the further ones of a test that runs the harness.
set(QUORATE_CLUSTER_PROGRAMS quorated quorate quorate-proxy quorate-hook quorate-dns-hook)
set(QUORATE_HARNESS_PROGRAMS quorate-workload quorate-check)
if(TARGET quorate-simulation)
  set(QUORATE_SIMULATION_PROGRAMS quorate-simulate quorate-simulation)
endif()

# quorate_test(NAME COMMAND WORDS... [NEEDS TARGETS...]) replaces add_test() for every test. `./run test` builds only the
# targets that the command names, and those after NEEDS.
function(quorate_test name)
  cmake_parse_arguments(ARG "" "" "COMMAND;NEEDS" ${ARGN})
  # CMAKE_TEST_LAUNCHER would miss the scripts, because it applies only to commands that are targets.
  if(TARGET cpu-time)
    list(POP_FRONT ARG_COMMAND program)
    if(TARGET ${program})
      set(program $<TARGET_FILE:${program}>)
    endif()
    list(PREPEND ARG_COMMAND cpu-time ${QUORATE_CPU_TIMES}/${name} ${program})
  endif()
  add_test(NAME ${name} COMMAND ${ARG_COMMAND} BUILD_DEPENDS ${ARG_NEEDS} ${QUORATE_NEEDS_OF_${name}})
  set_property(TEST ${name} PROPERTY ENVIRONMENT_MODIFICATION ${QUORATE_BYTECODE})
endfunction()

# quorate_test_needs(TESTS... PROGRAMS TARGETS...) extends the NEEDS of tests that a later loop registers.
function(quorate_test_needs)
  cmake_parse_arguments(ARG "" "" "PROGRAMS" ${ARGN})
  foreach(name IN LISTS ARG_UNPARSED_ARGUMENTS)
    if(TEST ${name})
      message(FATAL_ERROR "quorate_test_needs() must precede the registration of ${name}")
    endif()
    set(QUORATE_NEEDS_OF_${name} ${QUORATE_NEEDS_OF_${name}} ${ARG_PROGRAMS} PARENT_SCOPE)
    # Fails at the end of the directory if no test has this name.
    cmake_language(EVAL CODE "cmake_language(DEFER CALL set_property TEST ${name} APPEND PROPERTY LABELS)")
  endforeach()
endfunction()

# quorate_quick_tests(TESTS...) adds tests to a plain `./run test`. They must pass on a busy machine.
function(quorate_quick_tests)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS quick)
  # The limit detects hangs. The longest of these tests compute for about a minute, and may get a twentieth of a core.
  set_property(TEST ${ARGN} PROPERTY TIMEOUT 3000)
endfunction()

# quorate_slow_tests(TESTS...) moves tests from `./run test --rest`, which CI runs, to `./run platform slow`.
function(quorate_slow_tests)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS slow)
endfunction()

# quorate_virtual_test(NAME TARGET ARGUMENTS...): a program that runs on virtual time, where this machine can run a simulation.
function(quorate_virtual_test name program)
  if(NOT QUORATE_SIMULATION_PROGRAMS OR CMAKE_CROSSCOMPILING_EMULATOR)
    quorate_test(${name} COMMAND ${program} ${ARGN})
    return()
  endif()
  quorate_test(${name} NEEDS ${QUORATE_SIMULATION_PROGRAMS}
               COMMAND env QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen
                       ${Python3_EXECUTABLE} -S ${PROJECT_SOURCE_DIR}/tests/support/virtual_time.py $<TARGET_FILE:${program}> ${ARGN})
endfunction()

# quorate_python_test(NAME SCRIPT [CLASSES...] [VIRTUAL] [NEEDS TARGETS...]): a unittest file, or some of its classes, that may
# start clusters on free ports. These tests mostly wait, so their COST makes them start before the unit tests.
# VIRTUAL runs the file on virtual time, where this machine can run a simulation.
function(quorate_python_test name script)
  cmake_parse_arguments(ARG "VIRTUAL" "" "NEEDS" ${ARGN})
  cmake_path(ABSOLUTE_PATH script)
  set(programs ${QUORATE_CLUSTER_PROGRAMS} ${ARG_NEEDS})
  if(ARG_VIRTUAL AND QUORATE_SIMULATION_PROGRAMS)
    list(PREPEND script ${PROJECT_SOURCE_DIR}/tests/support/virtual_time.py)
    list(APPEND programs ${QUORATE_SIMULATION_PROGRAMS})
  endif()
  # Linux may share the CPU by session (autogroup), and each node has its own. In ctest's session, all tests together would
  # get the share of one node. Ctrl-C does not reach another session, so the test is interrupted when ctest ends.
  quorate_test(${name} NEEDS ${programs}
               COMMAND setsid --wait setpriv --pdeathsig INT ${Python3_EXECUTABLE} -u ${script} -v ${ARG_UNPARSED_ARGUMENTS})
  set(environment QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} QUORATE_DEADLINE=10s
                  PYTHONPATH=${PROJECT_SOURCE_DIR}/jepsen:${PROJECT_SOURCE_DIR}/tests/integration)
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS integration COST 30 ENVIRONMENT "${environment}")
endfunction()
