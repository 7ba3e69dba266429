# Declares libraries so that a first build is short.
#
# Most of the compile time goes to headers, so each target is compiled as one file, in which file-local names must be unique.
include(${CMAKE_CURRENT_LIST_DIR}/Split.cmake)

# quorate_library(NAME SOURCES...) declares a static library whose headers are included from the repository root ("raft/raft.h").
function(quorate_library name)
  add_library(${name} STATIC ${ARGN})
  target_include_directories(${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  quorate_compile_as_one(${name})
endfunction()

function(quorate_compile_as_one target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
endfunction()

# quorate_separate_unit(TARGET NAME PATTERN...) compiles the sources whose paths start with one of the regular expressions as a
# second file. On a machine with many cores, the longest unit sets the time of the build. Each further unit costs about 5 s for
# its headers, and the compiler cannot inline across units, so the two parts should rarely call each other.
function(quorate_separate_unit target name)
  list(JOIN ARGN | pattern)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  foreach(source IN LISTS sources)
    set(unit main)
    if(source MATCHES "^(${pattern})")
      set(unit ${name})
    endif()
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${folder})
    set_property(SOURCE ${source} TARGET_DIRECTORY ${target} PROPERTY UNITY_GROUP ${unit})
  endforeach()
endfunction()

# quorate_optimize(LEVEL TARGETS...) lowers the optimization of code that takes longer to compile than to run.
# _FORTIFY_SOURCE, which some toolchains define, requires optimization.
function(quorate_optimize level)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O${level}>)
    set_target_properties(${target} PROPERTIES QUORATE_LESS_OPTIMIZED ON)
    if(level STREQUAL 0)
      target_compile_options(${target} PRIVATE -U_FORTIFY_SOURCE)
    endif()
  endforeach()
endfunction()

# quorate_prefer_optimized_templates(PROGRAM) links the program's fully optimized libraries before its own objects. The linker
# keeps the first copy of each template, so the libraries would otherwise run the program's unoptimized copies.
function(quorate_prefer_optimized_templates program)
  get_target_property(pending ${program} LINK_LIBRARIES)
  set(seen "")
  set(archives "")
  while(pending)
    list(POP_FRONT pending library)
    if(NOT TARGET ${library} OR library MATCHES "::" OR library IN_LIST seen)
      continue()
    endif()
    list(APPEND seen ${library})
    get_property(dependencies TARGET ${library} PROPERTY LINK_LIBRARIES)
    list(APPEND pending ${dependencies})
    get_target_property(less_optimized ${library} QUORATE_LESS_OPTIMIZED)
    get_target_property(type ${library} TYPE)
    if(type STREQUAL STATIC_LIBRARY AND NOT less_optimized)
      list(APPEND archives $<TARGET_FILE:${library}>)
    endif()
  endwhile()
  target_link_options(${program} PRIVATE LINKER:--whole-archive ${archives} LINKER:--no-whole-archive)
endfunction()
