# Declares libraries so that a first build is short.
#
# Most of the compile time goes to headers, so a first build compiles each target as one file. That would make every edit
# slow. An edited library is therefore compiled folder by folder, and an edited program file by file, with precompiled headers.
# The target `as_one` checks that each could still be compiled as one file, in which file-local names must be unique.
set(QUORATE_STANDARD_HEADERS <algorithm> <chrono> <cstdint> <deque> <functional> <map> <memory> <optional> <span> <string>
    <string_view> <variant> <vector>)
set(FIRST_CONFIGURED ${CMAKE_BINARY_DIR}/first_configured)
if(NOT EXISTS ${FIRST_CONFIGURED})
  file(TOUCH ${FIRST_CONFIGURED})
endif()
add_custom_target(as_one)

# quorate_library(NAME SOURCES... [HEADERS <HEADER>...]) declares a static library whose headers are included from the
# repository root ("raft/raft.h").
function(quorate_library name)
  cmake_parse_arguments(ARG "" "" "HEADERS" ${ARGN})
  add_library(${name} STATIC ${ARG_UNPARSED_ARGUMENTS})
  target_include_directories(${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  quorate_compile_as_one(${name} ${ARG_HEADERS})
endfunction()

# quorate_compile_as_one(TARGET [<HEADER>...]). After an edit, the headers are precompiled with the standard ones.
function(quorate_compile_as_one target)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  list(TRANSFORM sources PREPEND ${folder}/ REGEX "^[^/]")
  get_target_property(type ${target} TYPE)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  quorate_omit_generated(written ${sources})

  set(headers "")
  if(NOT type STREQUAL EXECUTABLE)
    list(TRANSFORM written REPLACE "[^/]+$" "*.h" OUTPUT_VARIABLE header_patterns)
    list(REMOVE_DUPLICATES header_patterns)
    list(LENGTH header_patterns folder_count)
    if(folder_count EQUAL 1)
      return()
    endif()
    file(GLOB headers ${header_patterns})
  endif()
  quorate_detect_edit(edited ${written} ${headers})
  if(NOT edited)
    return()
  endif()

  target_precompile_headers(${target} PRIVATE ${QUORATE_STANDARD_HEADERS} ${ARGN})
  quorate_check_as_one(${target} ${sources})
  if(type STREQUAL EXECUTABLE)
    set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  else()
    quorate_group_by_folder(${target} ${written})
  endif()
endfunction()

function(quorate_omit_generated result)
  set(written "")
  foreach(source IN LISTS ARGN)
    cmake_path(IS_PREFIX CMAKE_BINARY_DIR ${source} is_generated)
    if(NOT is_generated)
      list(APPEND written ${source})
    endif()
  endforeach()
  set(${result} ${written} PARENT_SCOPE)
endfunction()

# quorate_detect_edit(RESULT FILES...). If no file has been edited yet, the first edit makes the build run CMake again.
function(quorate_detect_edit result)
  foreach(path IN LISTS ARGN)
    if(${path} IS_NEWER_THAN ${FIRST_CONFIGURED})
      set(${result} TRUE PARENT_SCOPE)
      return()
    endif()
  endforeach()
  set(${result} FALSE PARENT_SCOPE)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ARGN})
endfunction()

function(quorate_group_by_folder target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  foreach(source IN LISTS ARGN)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(RELATIVE_PATH folder BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
    string(MAKE_C_IDENTIFIER ${folder} group)
    set_source_files_properties(${source} TARGET_DIRECTORY ${target} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()

function(quorate_check_as_one target)
  add_library(${target}_as_one OBJECT EXCLUDE_FROM_ALL ${ARGN})
  set_target_properties(${target}_as_one PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  target_compile_options(${target}_as_one PRIVATE -fsyntax-only $<TARGET_PROPERTY:${target},COMPILE_OPTIONS>)
  target_compile_definitions(${target}_as_one PRIVATE $<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS>)
  target_include_directories(${target}_as_one PRIVATE $<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>)
  add_dependencies(${target}_as_one ${target})  # for the files that protoc generates
  add_dependencies(as_one ${target}_as_one)
endfunction()

# quorate_optimize(LEVEL TARGETS...) lowers the optimization of code that takes longer to compile than to run.
# _FORTIFY_SOURCE, which some toolchains define, requires optimization.
function(quorate_optimize level)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O${level}>)
    if(level STREQUAL 0)
      target_compile_options(${target} PRIVATE -U_FORTIFY_SOURCE)
    endif()
  endforeach()
endfunction()
