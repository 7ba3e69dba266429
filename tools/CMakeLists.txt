# `quorate`, the command line. All but main.cc is a library, so that unit tests can link the parts.
quorate_library(quorate_tools
  completion.cc foreign_usage.cc
  auth/authority_lock.cc auth/certificate_authority.cc auth/certs.cc auth/certs_create.cc auth/pem_files.cc
  auth/issued_certificates.cc auth/session.cc auth/session_list.cc
  auth/show_access.cc auth/users_and_roles.cc
  backup/backup.cc backup/backup_file.cc backup/backup_series.cc backup/backup_source.cc
  backup/confirm_backup.cc backup/directory_lock.cc backup/read_back.cc
  bench/bench.cc bench/load.cc bench/watch_load.cc bench/workload.cc bench/written_keys.cc
  cluster/freeze.cc cluster/leader_transfer.cc cluster/member_change.cc cluster/member_format.cc cluster/member_join.cc
  cluster/member_links.cc
  cluster/expect_backups.cc cluster/global.cc cluster/membership.cc cluster/status.cc
  common/bulk_writer.cc common/certificate_warning.cc common/cluster_id.cc common/command.cc common/exit_code.cc
  common/interrupt.cc common/list_states.cc common/node_documents.cc
  common/nodes.cc common/output.cc common/plaintext_sign_in.cc common/page_reader.cc common/progress.cc common/read_arguments.cc
  common/credential_files.cc common/request_ids.cc
  common/replaced_file.cc common/settings.cc common/status_line.cc
  doctor/bundle.cc doctor/doctor.cc
  export/ambiguity.cc export/consul_limits.cc export/export.cc export/record_writer.cc export/salvage_reader.cc
  export/cell_escapes.cc export/lease_times.cc export/spreadsheet.cc
  import/consul.cc import/csv.cc import/csv_reader.cc import/debian.cc import/detection.cc import/dump_check.cc import/env.cc
  import/etcd.cc import/etcd_v2.cc import/format.cc import/import.cc import/json.cc import/json_input.cc import/json_plain.cc
  import/json_stream_reader.cc import/lines.cc import/merged_databases.cc
  import/properties.cc import/record_sink.cc import/redis.cc import/report.cc
  import/base64_evidence.cc import/extra_fields.cc import/lines_marks.cc import/source.cc import/ttl.cc
  kv/change_command.cc kv/child.cc kv/deferred_suspension.cc kv/delete_range.cc kv/explain.cc kv/get.cc kv/lock.cc kv/scan.cc
  kv/transaction_text.cc kv/txn.cc kv/watch.cc
  kv/descendants.cc kv/elect.cc kv/history.cc kv/lease.cc kv/lock_holder.cc kv/range_text.cc
  kv/kill_switch.cc kv/process_title.cc kv/supervised_command.cc kv/supervisor.cc
  kv/delete_batch.cc kv/delete_output.cc kv/lock_deadline.cc kv/writes.cc
  trace/clock_offsets.cc trace/log_file.cc trace/log_index.cc trace/log_line.cc trace/run_starts.cc
  trace/logs.cc trace/merged_logs.cc trace/trace.cc
  verify/check.cc verify/digest.cc verify/report.cc verify/row_names.cc verify/verify.cc)
# quorate_files: the backup file format.
target_link_libraries(quorate_tools PUBLIC quorate_flags quorate_client quorate_diagnosis quorate_format quorate_files quorate_tls CLI11::CLI11 nlohmann_json::nlohmann_json)
# Commands that handle many records stay optimized.
quorate_split_rare_code(quorate_tools auth/ backup/ cluster/ completion doctor/ export/salvage foreign_usage trace/ verify/
                        "common/(certificate_warning|cluster_id|credential_files|list_states|node|plaintext_sign_in|read_arguments|settings)"
                        "kv/(change_command|child|deferred|delete_|descendants|elect|explain|get|history|lease|lock|range_text)"
                        "kv/(kill_switch|process_title|supervis|transaction_text|txn|writes)" import/report)

# `quorate test`.
quorate_library(quorate_app_test
  app_test/etcd/etcd_calls.cc app_test/etcd/etcd_text.cc
  app_test/etcd/etcd_encoding.cc app_test/etcd/etcd_endpoints.cc app_test/etcd/etcd_json_relay.cc app_test/etcd/etcd_past_read.cc
  app_test/etcd/grpc_call.cc app_test/etcd/grpc_relay.cc app_test/etcd/grpc_streams.cc app_test/etcd/grpc_unary.cc
  app_test/etcd/http2_peer.cc
  app_test/agenda.cc app_test/diagnosis.cc app_test/findings.cc app_test/runner.cc app_test/symptoms.cc app_test/process_tree.cc
  app_test/budget.cc app_test/failure_files.cc app_test/give_ups.cc app_test/sequel.cc
  app_test/program.cc app_test/search.cc app_test/test_command.cc app_test/trial.cc app_test/verdict_report.cc)
target_link_libraries(quorate_app_test PUBLIC quorate_tools quorate_testing PRIVATE quorate_etcd_json quorate_etcd_proto nghttp2::nghttp2)
quorate_optimize(g quorate_app_test)

add_executable(quorate main.cc)
# cmake/RareCode.cmake explains the order.
target_link_libraries(quorate PRIVATE quorate_tools quorate_format quorate_client quorate_tls quorate_proto quorate_app_test)

# Measures the limits of the machine, for comparison with benchmark results.
add_executable(quorate-limits bench/limits.cc)
target_link_libraries(quorate-limits PRIVATE quorate_tools)
quorate_optimize(1 quorate-limits)

# Makes single calls of the C++ library for the benchmark. Only `./run bench` and its test build it.
add_executable(quorate-call-load EXCLUDE_FROM_ALL bench/call_load.cc)
target_link_libraries(quorate-call-load PRIVATE quorate_client)
quorate_optimize(g quorate-call-load)
quorate_share_headers(g quorate-call-load)

add_subdirectory(bench/peers)
add_subdirectory(convert)

# Inspects a node's data directory offline. All but main.cc is a library, as above.
quorate_library(quorate_inspection
  inspect/directory_report.cc inspect/log_report.cc inspect/report.cc inspect/restore_report.cc inspect/snapshot_report.cc)
target_link_libraries(quorate_inspection PUBLIC quorate_tools quorate_node PRIVATE quorate_proto)

add_executable(quorate-inspect inspect/main.cc)
target_link_libraries(quorate-inspect PRIVATE quorate_inspection)
quorate_optimize(g quorate-inspect quorate_inspection)

# A proxy that injects faults into the links between nodes under test. All but main.cc is a library, as above.
quorate_library(quorate_proxy
  proxy/control.cc proxy/frame_cutter.cc proxy/link.cc proxy/pipe.cc proxy/relay.cc proxy/socket_faults.cc)
target_link_libraries(quorate_proxy PUBLIC quorate_base quorate_proto Boost::headers Threads::Threads
                      PRIVATE nlohmann_json::nlohmann_json)

add_executable(quorate-proxy proxy/main.cc)
target_link_libraries(quorate-proxy PRIVATE quorate_proxy)
quorate_optimize(1 quorate-proxy quorate_proxy)

quorate_share_headers(2 quorate_tools quorate)
quorate_share_headers(g quorate_app_test quorate_tools_rare quorate_inspection quorate-inspect)
