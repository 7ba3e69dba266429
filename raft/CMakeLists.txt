# The consensus core: a pure state machine.
quorate_library(quorate_raft
  configuration.cc quorum.cc log.cc progress.cc rounds.cc format.cc raft.cc election.cc leader.cc follower.cc
  leader_transfer.cc reads.cc forwarded_reads.cc notices.cc polls.cc
  lease.cc snapshots.cc full_disk.cc lost_state.cc bootstrap.cc timers.cc membership.cc members.cc)
target_link_libraries(quorate_raft PUBLIC quorate_base)
