# File system access, and the snapshot and backup formats that the server and the tools share.
quorate_library(quorate_files
  files/backup.cc files/checksummed_text.cc files/copy_on_write.cc files/direct_file.cc files/files.cc files/input_file.cc
  files/backup_rows.cc files/manifest.cc files/posix_file_system.cc)
target_link_libraries(quorate_files PUBLIC quorate_raft)

# The write-ahead log.
quorate_library(quorate_log
  log/entry_codec.cc log/entry_index.cc log/live_segments.cc log/log.cc log/log_recovery.cc log/log_scan.cc log/record.cc
  log/replay.cc log/segment.cc log/spare_segments.cc)
target_link_libraries(quorate_log PUBLIC quorate_raft PRIVATE quorate_proto)

# Command execution and watch history, independent of the storage engine.
quorate_library(quorate_commands
  state/access/access_control.cc state/access/grant_index.cc state/access/role_references.cc
  state/allowance/allowance.cc state/allowance/chain_balances.cc state/commands/deferral.cc
  state/commands/execute.cc state/commands/execute_transaction.cc
  state/commands/execute_value.cc state/commands/sessions/opening_tokens.cc state/commands/sessions/session_responses.cc
  state/commands/upkeep_reads.cc state/commands/visit_pricer.cc
  state/commands/range_put.cc state/commands/read_keys.cc state/commands/sessions/session_usage.cc
  state/backup_row.cc state/commands/idempotency.cc state/commands/sessions/response_ledger.cc state/ranges/result_size.cc
  state/commands/sessions.cc state/commands/ttl_expiry.cc state/commands/execute_range_transaction.cc
  state/commands/leases/lease_access.cc state/commands/leases/lease_page.cc state/commands/leases/lease_rows.cc
  state/commands/leases/leases.cc
  state/ranges/range_compare.cc state/ranges/range_reader.cc state/ranges/range_selector.cc state/ranges/range_shape.cc
  state/ranges/gap_skipping_state.cc state/ranges/staged_writes.cc state/ranges/record_run.cc
  state/ranges/resumable_state.cc state/ranges/selected_values.cc state/ranges/attached_key_window.cc
  state/global/global_state.cc state/global/notice_board.cc state/global/written_keys.cc
  state/history/history.cc state/history/history_rows.cc state/history/read_history.cc
  state/commands/leases/lease_rights.cc state/counting_state.cc
  state/readable_state.cc state/stored_record.cc state/watch/change_recorder.cc
  state/env/overlapped_reads.cc state/skip_limit.cc state/watch/change_index.cc state/watch/deleted_keys.cc state/watch/history_page.cc
  state/watch/change_log.cc state/watch/change_summary.cc state/watch/key_counter.cc state/watch/range_counter.cc
  state/watch/encoded_page.cc state/watch/page_builder.cc state/watch/saved_changes.cc state/watch/watch_page.cc state/values/deferred_values.cc
  state/values/sweep_plan.cc state/values/value_reference.cc)
target_link_libraries(quorate_commands PUBLIC quorate_raft PRIVATE quorate_proto)

# The state machine on RocksDB. No other library depends on RocksDB directly.
quorate_library(quorate_state
  state/db/cached_past.cc state/db/change_set.cc state/db/database.cc state/db/database_view.cc state/db/engine.cc
  state/db/flusher.cc state/db/recent_changes_file.cc
  state/db/space/garbage_estimator.cc state/db/memtable_layers.cc state/db/merged_cursor.cc state/db/named_keys.cc
  state/db/space/reclaimer.cc state/db/sst_ingester.cc state/state_digest.cc state/db/state_hasher.cc state/db/state_reader.cc
  state/db/limited_iterator.cc state/db/database_builder.cc state/db/database_copy.cc state/db/state_applier.cc
  state/db/space/defragment_pass.cc state/db/space/defragmenter.cc state/db/space/span_compactor.cc state/env/table_size.cc
  state/env/base_level.cc state/env/read_errors.cc state/env/table_ends.cc state/env/verify_files.cc
  state/db/checkpoint_rows.cc state/db/confirm_corruption.cc state/db/row_block.cc
  state/db/space/value_sweeper.cc state/values/value_holders.cc state/values/value_separator.cc state/values/value_store.cc
  state/values/unhashed_values.cc state/values/spilling_queue.cc state/values/value_batch.cc
  state/env/background_pause.cc state/env/corruption_record.cc
  state/env/background_rate_limiter.cc state/env/engine_log.cc state/env/page_cache.cc state/env/table_descriptors.cc
  state/env/translated_errors.cc
  state/env/read_ahead.cc state/env/table_deletion_guard.cc state/env/table_samples.cc
  state/tombstones/empty_spans.cc state/tombstones/long_runs.cc state/tombstones/reclaim_plan.cc state/tombstones/slow_ranges.cc
  state/db/salvage/key_survey.cc state/db/salvage/salvage.cc state/db/salvage/table_keys.cc
  state/memory/memtable.cc state/values/deferred_loader.cc state/memory/record_cache.cc)
target_link_libraries(quorate_state PUBLIC quorate_commands PRIVATE quorate_proto RocksDB::rocksdb quorate::lz4)
