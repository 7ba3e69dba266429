# quorate::testing, a throwaway cluster for the tests of applications. It is built only if it is linked or installed.
add_library(quorate_testing STATIC
  cluster.cc network.cc process/node_process.cc
  faults/call_log.cc faults/calls.cc faults/fault.cc faults/holder.cc faults/holders.cc faults/holdings.cc faults/injector.cc
  faults/replay.cc faults/report.cc faults/sites.cc faults/staleness.cc faults/late_writes.cc faults/shapes.cc faults/slow_clock.cc
  faults/explanation.cc faults/facts.cc faults/notation.cc faults/read_hints.cc faults/watch_hints.cc faults/write_hints.cc
  relay/json_view.cc relay/native_text.cc relay/rest_text.cc
  relay/http_relay.cc relay/native_calls.cc relay/native_relay.cc relay/peer_link.cc relay/relay.cc relay/rest_calls.cc
  relay/native_runs.cc relay/socket.cc relay/stream_edits.cc)
add_library(quorate::testing ALIAS quorate_testing)
target_link_libraries(quorate_testing PUBLIC quorate_client PRIVATE quorate_proto)
if(NOT QUORATE_INSTALL)
  set_target_properties(quorate_testing PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
