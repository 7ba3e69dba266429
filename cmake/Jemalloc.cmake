# quorate_use_jemalloc(PROGRAM) replaces the allocator of a program that uses src/memory, if jemalloc's archive is installed.
#
# Sanitizers have their own allocators. jemalloc's page size is fixed when it is built, and only x86-64 has just one.
function(quorate_use_jemalloc program)
  if(QUORATE_SANITIZE OR NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    return()
  endif()
  # Only the compiler's own directories count, because the archive must match its C library.
  find_library(JEMALLOC_ARCHIVE libjemalloc_pic.a PATHS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES} NO_DEFAULT_PATH)
  if(NOT JEMALLOC_ARCHIVE OR NOT CMAKE_OBJCOPY)
    message(STATUS "jemalloc was not found, so ${program} uses the slower allocator of the C library")
    return()
  endif()
  # libfaketime replaces these functions with ones that allocate, and jemalloc calls them while it holds its locks. To avoid
  # that deadlock, it gets the versions in src/memory/allocator.cc.
  set(renames clock_gettime pthread_cond_init syscall)
  list(TRANSFORM renames REPLACE ".+" "--redefine-sym=\\0=jemalloc_\\0")
  set(archive ${CMAKE_CURRENT_BINARY_DIR}/libjemalloc.a)
  execute_process(COMMAND ${CMAKE_OBJCOPY} ${renames} --preserve-dates ${JEMALLOC_ARCHIVE} ${archive} COMMAND_ERROR_IS_FATAL ANY)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${JEMALLOC_ARCHIVE})
  target_link_libraries(${program} PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,${archive}> ${CMAKE_DL_LIBS})
endfunction()
