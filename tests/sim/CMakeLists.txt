# The deterministic simulator: the real core, log and replica driver, with their injected bugs. RocksDB is not linked: the
# state machine is a model.
quorate_library(quorate_simulated
  runner.cc world.cc world_history.cc world_latency.cc
  checkers/assert.cc checkers/committed_log.cc checkers/durable_record.cc checkers/expiry_audit.cc checkers/freshness_audit.cc
  checkers/invariants.cc checkers/latency_limits.cc checkers/lease_audit.cc checkers/linearizability.cc
  checkers/membership_tracker.cc checkers/past_states.cc
  clients/clients.cc clients/durable_watcher.cc clients/history_audit.cc clients/history_client.cc
  clients/session_audit.cc clients/session_clients.cc clients/watch_audit.cc
  disk/virtual_disk.cc disk/watched_files.cc
  faults/data_loss_injector.cc faults/faults.cc faults/operator.cc faults/scripts.cc
  node/network.cc node/node.cc node/node_boot.cc node/node_clients.cc node/node_members.cc
  plan/controls.cc plan/crash_points.cc plan/plan.cc runtime/regions.cc plan/shrink.cc
  runtime/event_queue.cc runtime/random.cc runtime/trace.cc
  state/model_keys.cc state/model_state.cc state/model_state_machine.cc)
target_link_libraries(quorate_simulated PUBLIC ${QUORATE_CONTROLLED})
# These files use names that collide with those in the other files.
set_source_files_properties(checkers/invariants.cc state/model_state.cc disk/virtual_disk.cc disk/watched_files.cc
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

add_executable(quorate-sim main.cc)
target_link_libraries(quorate-sim PRIVATE quorate_simulated CLI11::CLI11)
quorate_optimize(1 quorate-sim)

# Each run uses every core, so one at a time is enough.
function(quorate_simulation name)
  quorate_test(${name} COMMAND ${QUORATE_LOW_PRIORITY} $<TARGET_FILE:quorate-sim> ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${QUORATE_LOW_PRIORITY_TIMEOUT} RESOURCE_LOCK simulator COST 300)
endfunction()

# CI runs the seeds up to SAMPLE, and the slow tier continues up to LAST.
function(quorate_sampled_simulation name sample last)
  math(EXPR next "${sample} + 1")
  quorate_simulation(${name} --seeds 1..${sample} ${ARGN})
  quorate_simulation(${name}_slow --seeds ${next}..${last} ${ARGN})
  quorate_slow_tests(${name}_slow)
endfunction()

quorate_sampled_simulation(sim_seeds 100 300)
quorate_sampled_simulation(sim_histories 100 500 --profile histories)
quorate_sampled_simulation(sim_members 150 1000 --profile members)
quorate_sampled_simulation(sim_leases 100 500 --profile leases)
quorate_sampled_simulation(sim_past_reads 15 60 --profile past-reads)
quorate_sampled_simulation(sim_regions 5 20 --profile regions)
quorate_sampled_simulation(sim_far_regions 3 10 --profile regions --set round-trip=280)
quorate_simulation(sim_scripts --profile scripts --seeds 1..32)
quorate_simulation(sim_determinism --seeds 1..20 --verify-determinism)
quorate_simulation(sim_controls --controls)
quorate_simulation(sim_crash_points --crash-points --seeds 1..4200)
quorate_slow_tests(sim_crash_points)  # Half of the ordinary seeds also crash at named points.

quorate_tests(unit_sim LIBRARIES quorate_simulated
              SOURCES checkers/durable_record_test.cc checkers/linearizability_test.cc direct_disk_test.cc
                      disk/virtual_disk_test.cc history_audit_test.cc sessions_test.cc shrink_test.cc)
