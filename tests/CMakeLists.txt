# `ctest --preset all` runs all tests. See docs/internals/testing.md.
include(registration.cmake)
include(controlled.cmake)

# Starts each test. A cross build has no such launcher, because it could not run here.
if(NOT CMAKE_CROSSCOMPILING)
  add_executable(cpu-time support/cpu_time.cc)
  set_target_properties(cpu-time PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  target_compile_options(cpu-time PRIVATE -fno-sanitize=all)
  target_link_options(cpu-time PRIVATE -fno-sanitize=all)
  file(MAKE_DIRECTORY ${QUORATE_CPU_TIMES})
endif()

quorate_library(memory_file_system support/memory_file_system.cc)
target_link_libraries(memory_file_system PUBLIC quorate_files)

add_library(checkout_paths OBJECT support/checkout_paths.cc)
target_compile_definitions(checkout_paths PRIVATE SOURCE_FOLDER="${PROJECT_SOURCE_DIR}" PROGRAM_FOLDER="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

quorate_library(test_main support/test_main.cc)
target_link_libraries(test_main PUBLIC GTest::gtest)
quorate_optimize(0 test_main)

# quorate_tests(PROGRAM SOURCES FILES... LIBRARIES LIBS... [LABEL LABEL] [OPTIMIZE LEVEL] [QUICK]
#               [VIRTUAL PATTERNS... [REAL NAMES...]]) declares
# a GoogleTest program, which is compiled as one file. Each NAME_test.cc becomes the ctest test NAME_test, and declares a
# namespace of that name. Optimizing test code takes longer than running it, so the default level is 0.
# The tests whose names match a VIRTUAL pattern run on virtual time, except for the REAL ones.
function(quorate_tests program)
  cmake_parse_arguments(ARG "QUICK" "LABEL;OPTIMIZE" "SOURCES;LIBRARIES;VIRTUAL;REAL" ${ARGN})
  if(NOT DEFINED ARG_OPTIMIZE)
    set(ARG_OPTIMIZE 0)
  endif()
  add_executable(${program} ${ARG_SOURCES})
  quorate_compile_as_one(${program})
  quorate_optimize(${ARG_OPTIMIZE} ${program})
  if(ARG_OPTIMIZE STREQUAL g)  # GCC checks the bounds of containers by default only at -O0.
    target_compile_definitions(${program} PRIVATE _GLIBCXX_ASSERTIONS)
  endif()
  target_link_libraries(${program} PRIVATE ${ARG_LIBRARIES} checkout_paths test_main)
  quorate_prefer_optimized_templates(${program})
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  list(FILTER ARG_SOURCES INCLUDE REGEX "_test\\.cc$")
  list(JOIN ARG_VIRTUAL "|" virtual)
  foreach(source IN LISTS ARG_SOURCES)
    get_filename_component(name ${source} NAME_WE)
    if(ARG_VIRTUAL AND name MATCHES "^(${virtual})$" AND NOT name IN_LIST ARG_REAL)
      quorate_virtual_test(${name} ${program} ${name})
    else()
      quorate_test(${name} COMMAND ${program} ${name})
    endif()
    # The limit detects hangs. The exhaustive tests can take five minutes on a busy machine.
    set_tests_properties(${name} PROPERTIES TIMEOUT 900 LABELS "${ARG_LABEL}")
    if(ARG_QUICK)
      quorate_quick_tests(${name})
    endif()
    if(CMAKE_CROSSCOMPILING_EMULATOR OR QUORATE_SANITIZE)  # Emulated or instrumented code is up to 50 times slower.
      set_tests_properties(${name} PROPERTIES TIMEOUT 3600)
    endif()
  endforeach()
endfunction()

add_subdirectory(unit)
foreach(part property disk_faults model golden sim controls whole integration etcd compat process install ops docs lint fuzz)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
    add_subdirectory(${part})
  endif()
endforeach()
