# The whole-system simulation behind `jepsen/run test --simulate`. It is never installed.
# A sanitizer replaces the same functions of the C library.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 OR QUORATE_SANITIZE)
  add_custom_target(quorate-simulate)
  return()
endif()

quorate_library(quorate_world
  world/bottleneck.cc world/descriptors.cc world/kernel.cc world/links.cc world/network.cc world/scheduler.cc
  world/shared_memory.cc world/world.cc)

add_library(quorate-simulation MODULE
  library/clocks.cc library/disk.cc library/files.cc library/harness_calls.cc library/host.cc library/locks.cc
  library/open_files.cc library/polling.cc library/power_cut.cc library/processes.cc library/sockets.cc
  library/socket_options.cc library/syscalls.cc library/threads.cc library/turn.cc library/work.cc)
quorate_compile_as_one(quorate-simulation)
target_link_libraries(quorate-simulation PRIVATE quorate_world ${CMAKE_DL_LIBS})
set_target_properties(quorate-simulation PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_target_properties(quorate_world quorate-simulation PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden)

add_executable(quorate-simulate launcher/isolation.cc launcher/main.cc launcher/supervisor.cc launcher/watchdog.cc)
quorate_compile_as_one(quorate-simulate)
quorate_optimize(0 quorate-simulate)
target_link_libraries(quorate-simulate PRIVATE quorate_world nlohmann_json::nlohmann_json)
add_dependencies(quorate-simulate quorate-simulation)
