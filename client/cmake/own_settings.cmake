# What the library's own files need within another project. None of it reaches that project's files.
# Include this file before the targets are declared, and call quorate_apply_own_settings() afterwards.

# The sources include "client/..." and "quorate/...". This folder may have any name, so symbolic links provide the right ones.
set(QUORATE_GENERATED ${PROJECT_BINARY_DIR}/generated)
set(include_root ${PROJECT_BINARY_DIR}/sources)
file(MAKE_DIRECTORY ${include_root})
file(CREATE_LINK ${PROJECT_SOURCE_DIR} ${include_root}/client SYMBOLIC)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/include/quorate ${include_root}/quorate SYMBOLIC)

# The project may have headers with the same names. -iquote precedes every -I, and this variable precedes every other -iquote.
# Neither directory may also be a system directory, because the compiler would then search it last.
string(REPLACE "$" "\\$$" flags "-iquote \"${include_root}\" -iquote \"${QUORATE_GENERATED}\"")  # CMake does not escape them.
string(PREPEND CMAKE_CXX_FLAGS "${flags} ")
set(CMAKE_INCLUDE_CURRENT_DIR OFF)  # proto/limits.h would replace <limits.h>.
set(CMAKE_INCLUDE_CURRENT_DIR_IN_INTERFACE OFF)

# The library uses no modules, so it needs no scanner.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_MODULE_STD OFF)

# Our warnings are hidden from the project.
add_compile_options(-w)
set_property(DIRECTORY PROPERTY SYSTEM ON)
set(CMAKE_CXX_CLANG_TIDY "")

set(CMAKE_UNITY_BUILD OFF)

function(quorate_apply_own_settings)
  # Nobody edits the sources there, and a unity build is much faster.
  set_target_properties(quorate_client quorate_testing PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)

  # The library uses C++23 and exceptions, whatever the project's flags say. A linked target enables them, because its options
  # follow those from CMAKE_CXX_FLAGS, add_compile_options() and link_libraries(). Without SHELL:, CMake would drop a repeated
  # option.
  add_library(quorate_own_settings INTERFACE)
  target_compile_options(quorate_own_settings INTERFACE "SHELL:-std=c++23 -fexceptions")

  quorate_boost_directories(locale locale)  # for its header-only UTF-8 functions
  quorate_boost_directories(beast beast)    # for quorate::testing
  target_include_directories(quorate_own_settings INTERFACE ${locale} ${beast})

  foreach(target quorate_client quorate_proto quorate_testing quorate_tls)
    target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:quorate_own_settings>)
  endforeach()
endfunction()
