# Compiles code that runs rarely, such as startup and administration, with -Og. That takes about a third less time.

# quorate_split_rare_code(LIBRARY PATTERN...) moves the sources whose paths start with one of the regular expressions to the
# object library LIBRARY_rare, which stays part of LIBRARY. It copies LIBRARY's dependencies, so they must be declared first.
function(quorate_split_rare_code library)
  list(JOIN ARGN | pattern)
  get_target_property(frequent ${library} SOURCES)
  set(rare ${frequent})
  list(FILTER frequent EXCLUDE REGEX "^(${pattern})")
  list(FILTER rare INCLUDE REGEX "^(${pattern})")
  set_property(TARGET ${library} PROPERTY SOURCES ${frequent} $<TARGET_OBJECTS:${library}_rare>)

  add_library(${library}_rare OBJECT ${rare})
  foreach(property INCLUDE_DIRECTORIES COMPILE_DEFINITIONS LINK_LIBRARIES)
    get_property(value TARGET ${library} PROPERTY ${property})
    set_property(TARGET ${library}_rare PROPERTY ${property} ${value})
  endforeach()
  quorate_compile_as_one(${library}_rare)
  quorate_optimize(g ${library}_rare)
endfunction()

# quorate_link_first(PROGRAM LIBRARIES...). The linker keeps the first copy of each template and inline function. The fully
# optimized objects of LIBRARIES therefore precede all others, so that no request runs a copy from rare code.
function(quorate_link_first program)
  foreach(library IN LISTS ARGN)
    target_sources(${program} PRIVATE "$<FILTER:$<TARGET_OBJECTS:${library}>,EXCLUDE,_rare\\.dir/|cmake_pch>")
  endforeach()
endfunction()
