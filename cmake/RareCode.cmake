# Compiles code that runs rarely, such as startup and administration, with -Og. That takes about a third less time.
#
# The linker keeps the first copy of each template and inline function. A program therefore names its fully optimized libraries
# first, so that no request runs a copy from rare code.

# quorate_split_rare_code(LIBRARY PATTERN...) moves the sources whose paths start with one of the regular expressions to the
# library LIBRARY_rare, which is linked with LIBRARY. It copies LIBRARY's dependencies, so they must be declared first.
function(quorate_split_rare_code library)
  list(JOIN ARGN | pattern)
  get_target_property(frequent ${library} SOURCES)
  set(rare ${frequent})
  list(FILTER frequent EXCLUDE REGEX "^(${pattern})")
  list(FILTER rare INCLUDE REGEX "^(${pattern})")
  set_property(TARGET ${library} PROPERTY SOURCES ${frequent})

  add_library(${library}_rare STATIC ${rare})
  foreach(property INCLUDE_DIRECTORIES COMPILE_DEFINITIONS LINK_LIBRARIES)
    get_property(value TARGET ${library} PROPERTY ${property})
    set_property(TARGET ${library}_rare PROPERTY ${property} ${value})
  endforeach()
  quorate_compile_as_one(${library}_rare)
  quorate_optimize(g ${library}_rare)

  # The two call each other. If they have several objects, the linker needs several passes.
  target_link_libraries(${library} INTERFACE ${library}_rare)
  target_link_libraries(${library}_rare INTERFACE ${library})
  set_property(TARGET ${library} PROPERTY LINK_INTERFACE_MULTIPLICITY 5)
endfunction()
