# The real state machine against a model. The linker routes mutex locks through pauses.cc, and adds early_sweep.cc.
quorate_tests(state_property_test QUICK LIBRARIES quorate_state quorate_proto OPTIMIZE 1
              SOURCES state_property_test.cc flush_race_test.cc generator_test.cc
                      delete_limits_test.cc ignored_deadline_test.cc run_order_test.cc
                      frozen_log_test.cc frozen/log_file.cc frozen/scripted_logs.cc
                      command_generator.cc history_generator.cc history_checks.cc pauses.cc early_sweep.cc
                      model/access_model.cc model/history_model.cc model/key_model.cc model/lease_model.cc model/range_model.cc model/state_model.cc
                      work_property_test.cc burst_generator.cc checked_machine.cc ${PROJECT_SOURCE_DIR}/tests/sim/state/model_keys.cc
                      pipeline_order_test.cc ${PROJECT_SOURCE_DIR}/src/server/global/notice_gate.cc ${PROJECT_SOURCE_DIR}/src/server/global/attached_keys.cc
                      ${PROJECT_SOURCE_DIR}/src/server/global/conflict_index.cc ${PROJECT_SOURCE_DIR}/src/server/global/footprint.cc
                      session_tracker.cc work_bound.cc ${PROJECT_SOURCE_DIR}/src/server/scheduler/write_demand.cc)
target_link_options(state_property_test PRIVATE -Wl,--wrap=pthread_mutex_lock,--wrap=_ZN7quorate7storage15FirstPastHolderEmm)
# For ignored_deadline_test.cc.
target_link_options(state_property_test PRIVATE -Wl,--wrap=_ZN7quorate4wire11DigestInputEmm)
set_tests_properties(state_property_test flush_race_test PROPERTIES
                     ENVIRONMENT TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/unit/state/rocksdb.supp)
