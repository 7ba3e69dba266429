# Compiles the source files that a developer names one by one, so that repeated edits of them are quick. The rest of each
# library stays in its unit.
set(QUORATE_SPLIT "" CACHE STRING "Source files or folders to compile file by file, such as src/server/scheduler")

# quorate_split_path(PATH DIRECTORY FOUND) splits off the sources at or below PATH, in the targets of DIRECTORY and of its
# subdirectories. It sets the variable FOUND if there are any.
function(quorate_split_path path directory found)
  get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_property(sources TARGET ${target} PROPERTY SOURCES)
    list(FILTER sources INCLUDE REGEX "\\.cc$")
    foreach(source IN LISTS sources)
      cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${directory} NORMALIZE)
      cmake_path(IS_PREFIX path ${source} is_chosen)
      if(is_chosen)
        set_property(SOURCE ${source} DIRECTORY ${directory} PROPERTY SKIP_UNITY_BUILD_INCLUSION ON)
        set(${found} ON)
      endif()
    endforeach()
  endforeach()
  get_directory_property(subdirectories DIRECTORY ${directory} SUBDIRECTORIES)
  foreach(subdirectory IN LISTS subdirectories)
    quorate_split_path(${path} ${subdirectory} ${found})
  endforeach()
  return(PROPAGATE ${found})
endfunction()

# Runs after all targets are declared.
function(quorate_split_chosen_files)
  string(REGEX MATCHALL "[^,; ]+" names "${QUORATE_SPLIT}")
  foreach(name IN LISTS names)
    cmake_path(ABSOLUTE_PATH name BASE_DIRECTORY ${PROJECT_SOURCE_DIR} NORMALIZE OUTPUT_VARIABLE path)
    set(has_sources OFF)
    quorate_split_path(${path} ${PROJECT_SOURCE_DIR} has_sources)
    # The tests have no targets until a command needs them.
    if(has_sources OR (NOT BUILD_TESTING AND name MATCHES "^tests/" AND EXISTS ${path}))
      continue()
    endif()
    set_property(CACHE QUORATE_SPLIT PROPERTY VALUE "")  # The mistake would otherwise fail every later build.
    message(FATAL_ERROR "QUORATE_SPLIT names '${name}', which matches no source file of the build. Give .cc files or their "
                        "folders, relative to the checkout, such as src/server/scheduler/write_scheduler.cc.")
  endforeach()
endfunction()
