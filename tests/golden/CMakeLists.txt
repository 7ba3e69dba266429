# `golden_test` checks every *.txt here; `golden_test --update` rewrites their expected output.
quorate_tests(golden_test QUICK LABEL raft LIBRARIES quorate_raft
              SOURCES golden_test.cc script.cc cluster.cc interpreter.cc member_commands.cc)

# The same cores under random schedules and every partial partition.
quorate_tests(raft_schedule_test LABEL raft LIBRARIES quorate_raft OPTIMIZE 1 SOURCES schedule_test.cc cluster.cc)
set(controlled_raft quorate_base_controlled quorate_raft_controlled)
quorate_tests(raft_members_test LABEL raft LIBRARIES ${controlled_raft} OPTIMIZE 1 SOURCES members_test.cc feature_hold_test.cc
              cluster.cc)
quorate_tests(raft_lease_test LABEL raft LIBRARIES ${controlled_raft} OPTIMIZE 1 SOURCES lease_test.cc polls_test.cc cluster.cc)
quorate_slow_tests(members_test)  # CI has the golden traces of membership, and sim_members.
