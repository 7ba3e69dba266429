# The rules that find the problems of a cluster.
quorate_library(quorate_diagnosis
  advice.cc client_certificate_rules.cc corruption_rules.cc backup_rules.cc global_rules.cc outages.cc partition_rules.cc restart_rules.cc stall_rules.cc
  diagnosis.cc incidents.cc link_rules.cc load_rules.cc node_history.cc node_rules.cc placement_rules.cc replica_rules.cc slow_link_rules.cc
  capacity_rules.cc certificate_rules.cc finding_kind.cc history_rules.cc hold_rules.cc refusal_rules.cc thread_rules.cc
  contention_rules.cc full_link_rules.cc identity_rules.cc link_traffic.cc packet_loss.cc replication_rules.cc wait_rules.cc)
target_link_libraries(quorate_diagnosis PUBLIC quorate_format)
quorate_optimize(g quorate_diagnosis)
