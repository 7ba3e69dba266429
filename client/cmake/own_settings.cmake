# What the library's own files need within another project. None of it reaches that project's files.

# Nobody edits the sources there, and a unity build is much faster.
set_target_properties(quorate_client quorate_testing PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)

add_library(quorate_own_settings INTERFACE)

# The library uses exceptions, even if its callers do not. It is a linked target that enables them, because its options follow
# those from CMAKE_CXX_FLAGS, add_compile_options() and link_libraries(). Without SHELL:, CMake would drop a repeated option.
target_compile_options(quorate_own_settings INTERFACE SHELL:-fexceptions)

quorate_boost_directories(locale locale)  # for its header-only UTF-8 functions
quorate_boost_directories(beast beast)    # for quorate::testing
target_include_directories(quorate_own_settings INTERFACE ${locale} ${beast})

foreach(target quorate_client quorate_proto quorate_testing quorate_tls)
  target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:quorate_own_settings>)
endforeach()
