# The programs that wrap the compiler. None of them changes the generated code.
find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/ccache ${PROJECT_SOURCE_DIR})
  # __FILE__ would otherwise differ between clones. GCC needs the second flag to let ccache see a precompiled header.
  add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/= $<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
endif()

# Off by default, because a new compiler or library brings new warnings, which must not stop a user's build.
option(QUORATE_WERROR "Treat compiler warnings as errors" $ENV{QUORATE_WERROR})
if(QUORATE_WERROR)
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/warnings_as_errors)
endif()

# Huge pages save a tenth of GCC's time where the kernel provides them only on request. The library's path is relative to the
# build directory, where Ninja runs the compiler, because LD_PRELOAD cannot contain spaces.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_GENERATOR STREQUAL Ninja AND NOT CMAKE_CROSSCOMPILING)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -shared -fPIC -nostdlib ${CMAKE_CURRENT_LIST_DIR}/huge_pages.cc -lc
                          -o ${CMAKE_BINARY_DIR}/huge_pages.so
                  RESULT_VARIABLE failed ERROR_QUIET)
  if(NOT failed)
    list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env LD_PRELOAD=./huge_pages.so GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
  endif()
endif()
