# `quorate-check`. All but main.cc is a library, so that unit tests can link the parts. It uses no code of the store,
# because a checker that shared code with the system under test could share its bugs.
quorate_library(quorate_checkers
  black_box.cc check.cc corpus.cc other_readings.cc unchecked.cc
  formats/byte_stream.cc formats/convert.cc formats/edn.cc formats/event_order.cc formats/events.cc
  formats/json_scanner.cc formats/log_line.cc formats/missing_values.cc
  formats/model_operations.cc formats/nemesis_events.cc formats/pairing.cc formats/read_edn.cc formats/read_log.cc
  formats/read_quorate.cc formats/readers.cc
  history/circumstances.cc history/empty_values.cc history/history.cc history/sentence.cc history/value_table.cc
  history/versions.cc
  invariants/availability.cc invariants/calm.cc invariants/certificates.cc invariants/exactly_once.cc invariants/expiry.cc
  invariants/findings.cc invariants/freshness.cc invariants/index.cc invariants/local_reads.cc invariants/lock.cc invariants/refusals.cc invariants/session_rejections.cc
  invariants/values_bank.cc invariants/values_register.cc invariants/values_set.cc invariants/values_sum.cc invariants/increment_search.cc
  invariants/fencing.cc invariants/liveness.cc invariants/observers.cc invariants/queues.cc invariants/values_ranges.cc
  invariants/error_tally.cc invariants/follower_faults.cc invariants/sick_follower.cc
  invariants/catch_up.cc invariants/failover.cc invariants/slow_reads.cc
  invariants/rollbacks.cc invariants/watch.cc invariants/white_box.cc
  isolation/anomalies.cc isolation/cycles.cc isolation/dependencies.cc isolation/read_sources.cc
  isolation/serial_order.cc isolation/serializability.cc
  linearizability/growing_set.cc linearizability/linearizability.cc linearizability/lookahead.cc linearizability/possible_values.cc
  linearizability/shown_registers.cc linearizability/shrink.cc linearizability/stale_read.cc linearizability/stepper.cc
  report/report.cc)
target_link_libraries(quorate_checkers PUBLIC nlohmann_json::nlohmann_json PRIVATE Boost::headers)

add_executable(quorate-check main.cc)
target_link_libraries(quorate-check PRIVATE quorate_checkers CLI11::CLI11)
quorate_optimize(g quorate-check)
quorate_prefer_optimized_templates(quorate-check)
