# The client library's contract with the process around it: exit, signals, fork, plugins, handles, strands, suspends, durations
# and build flags.
add_executable(client-host host.cc durations.cc exit.cc fork.cc handles.cc plugins.cc signals.cc strands.cc suspend.cc)
target_link_libraries(client-host PRIVATE quorate_testing quorate_tls)
quorate_compile_as_one(client-host)
quorate_optimize(0 client-host)
quorate_share_headers(0 client-host)

# Two plugins, each with its own copy of the library. One shares Asio's symbols with client-host, and one hides them.
# Both need a version script, because GCC's unique symbols would otherwise prevent their unloading.
set_target_properties(client-host PROPERTIES ENABLE_EXPORTS ON)
add_library(client_plugin_code OBJECT plugin.cc)
set_target_properties(client_plugin_code PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_include_directories(client_plugin_code PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(client_plugin_code PUBLIC quorate_client)
quorate_optimize(0 client_plugin_code)
foreach(kind hidden shared)
  set(plugin client-plugin-${kind})
  add_library(${plugin} MODULE)
  target_link_libraries(${plugin} PRIVATE client_plugin_code)
  target_link_options(${plugin} PRIVATE LINKER:--wrap=getaddrinfo,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/plugin-${kind}.map)
  set_target_properties(${plugin} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endforeach()

quorate_python_test(process_host host_test.py NEEDS client-host client-plugin-hidden client-plugin-shared)

quorate_test(process_build_flags COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/build_flags_test.py
                                         ${CMAKE_CXX_COMPILER} "$<TARGET_PROPERTY:quorate_client,INCLUDE_DIRECTORIES>")
