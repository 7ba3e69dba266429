# Checks the tools of a project, both for the build of the client library and for find_package(quorate). An old CMake must be
# able to run this file.

# Lets quorate/toolchain.h judge the standard library, which Clang does not bring with it.
function(quorate_check_standard_library header)
  get_directory_property(options COMPILE_OPTIONS)
  string(REGEX MATCHALL "(-stdlib|--gcc-install-dir|--gcc-toolchain)=[^;>]+" options "${options}")
  set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
  set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
  try_compile(compiled SOURCE_FROM_CONTENT toolchain.cc "#include \"${header}\"\n" NO_CACHE
              CXX_STANDARD 23 COMPILE_DEFINITIONS ${options} OUTPUT_VARIABLE output)
  if(NOT compiled AND output MATCHES "needs the standard library[^\"]*")
    set(QUORATE_PROBLEM "${CMAKE_MATCH_0}" PARENT_SCOPE)
  endif()
endfunction()

# Sets QUORATE_PROBLEM to "", or to the rest of a sentence about the library. `header` is the path of quorate/toolchain.h.
function(quorate_check_toolchain header)
  set(QUORATE_PROBLEM "")
  set(outdated "")
  set(remedies "")
  if(CMAKE_CXX_COMPILER_ID MATCHES "^GNU$" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
    set(outdated "GCC ${CMAKE_CXX_COMPILER_VERSION}")
  elseif(CMAKE_CXX_COMPILER_ID MATCHES "^(Apple)?Clang$" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22)
    set(outdated "Clang ${CMAKE_CXX_COMPILER_VERSION}")
  endif()
  if(outdated)
    string(APPEND remedies " Configure a new build directory with -DCMAKE_CXX_COMPILER=<a newer compiler>.")
  endif()
  if(CMAKE_VERSION VERSION_LESS 4.4)
    list(APPEND outdated "CMake ${CMAKE_VERSION}")
    string(APPEND remedies " Put a newer CMake first in PATH.")
  endif()

  if(outdated)
    string(REPLACE ";" " and " outdated "${outdated}")
    set(QUORATE_PROBLEM "needs GCC 16 (or Clang 22) and CMake 4.4, or later, but this project uses ${outdated}.${remedies}")
  elseif(CMAKE_CXX_COMPILER_LOADED)
    quorate_check_standard_library("${header}")
  endif()
  set(QUORATE_PROBLEM "${QUORATE_PROBLEM}" PARENT_SCOPE)
endfunction()
