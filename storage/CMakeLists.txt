# Files and the forms that go from one program to another.
quorate_library(quorate_files
  files/posix_file_system.cc files/direct_file.cc files/files.cc files/input.cc files/checked_text.cc files/write_in_place.cc
  files/manifest.cc files/backup.cc)
target_link_libraries(quorate_files PUBLIC quorate_raft)

# The write-ahead log.
quorate_library(quorate_log
  log/entry_codec.cc log/record.cc log/segment.cc log/entry_index.cc log/replay.cc log/spare_segments.cc
  log/live_segments.cc log/log_scan.cc log/log_recovery.cc log/log.cc)
target_link_libraries(quorate_log PUBLIC quorate_raft PRIVATE quorate_proto)

# What commands do to keys, values and sessions, wherever those are kept.
quorate_library(quorate_commands
  state/access.cc state/deadlines.cc state/session_answers.cc state/session_usage.cc state/sessions.cc state/execute_value.cc state/execute_transaction.cc state/execute.cc
  state/change_log.cc state/watch_page.cc)
target_link_libraries(quorate_commands PUBLIC quorate_raft PRIVATE quorate_proto)

# The database. Only here is RocksDB known.
quorate_library(quorate_state
  state/stored_record.cc state/record_cache.cc state/table.cc state/layers.cc
  state/quota_files.cc state/kept_tables.cc state/page_cache.cc state/engine_log.cc state/background_pace.cc state/engine.cc
  state/merged_cursor.cc state/state_reader.cc state/change_set.cc state/ingest.cc state/flusher.cc
  state/reclaimer.cc state/garbage_survey.cc state/reclaim_plan.cc state/table_samples.cc
  state/database_view.cc state/state_digest.cc state/state_hasher.cc state/database.cc)
target_link_libraries(quorate_state PUBLIC quorate_commands PRIVATE quorate_proto RocksDB::rocksdb)
