# A node without its sockets. The simulator runs the same code on a virtual clock, network and disk.
quorate_library(quorate_node
  agreement.cc replica.cc
  apply/applier.cc
  data_dir/boot_history.cc data_dir/data_dir.cc data_dir/disk_space_monitor.cc data_dir/rollback_detector.cc
  expiry/damage_guard.cc expiry/expiry_driver.cc expiry/expiry_plan.cc expiry/session_keeper.cc
  log/log_retention.cc log/log_writer.cc
  read/freshness.cc read/local_read.cc read/read_facts.cc read/read_path.cc
  recovery/force_new_cluster.cc recovery/recover.cc recovery/repair.cc recovery/restore.cc
  repair/apply_stop.cc repair/database_repair.cc repair/rebuilder.cc
  snapshot/snapshot.cc snapshot/snapshot_conflict.cc snapshot/snapshot_installer.cc snapshot/snapshot_receiver.cc
  snapshot/row_stream.cc snapshot/snapshot_sender.cc snapshot/snapshot_taker.cc
  write/timeline.cc write/write_path.cc)
target_link_libraries(quorate_node PUBLIC quorate_files quorate_log quorate_state PRIVATE quorate_proto)
# These files need RocksDB. A separate object lets the simulator link without it.
quorate_separate_unit(quorate_node rocksdb "recovery/(force_new_cluster|restore)")
