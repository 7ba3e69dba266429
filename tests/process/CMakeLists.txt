# The client library's contract with the process around it: exit, signals, fork, plugins, handles, strands, suspends, durations
# and build flags.
add_executable(client-host host.cc durations.cc exit.cc fork.cc handles.cc plugins.cc signals.cc strands.cc suspend.cc)
target_link_libraries(client-host PRIVATE quorate_testing quorate_tls)
quorate_compile_as_one(client-host)
quorate_optimize(0 client-host)
quorate_share_headers(0 client-host)

# A second copy of the library, for client-host to load. Without the version script, GCC's unique symbols would prevent unloading.
add_library(client-plugin MODULE plugin.cc)
target_link_libraries(client-plugin PRIVATE quorate_client)
target_link_options(client-plugin PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/plugin.map LINKER:--wrap=getaddrinfo)
target_include_directories(client-plugin PRIVATE ${PROJECT_SOURCE_DIR})
set_target_properties(client-plugin PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
quorate_optimize(0 client-plugin)

quorate_python_test(process_host host_test.py)
quorate_test_needs(process_host PROGRAMS client-host client-plugin)

add_test(NAME process_build_flags COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/build_flags_test.py
                                          ${CMAKE_CXX_COMPILER} "$<TARGET_PROPERTY:quorate_client,INCLUDE_DIRECTORIES>")
quorate_test_needs(process_build_flags)
