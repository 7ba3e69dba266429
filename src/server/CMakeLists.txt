# protobuf_generate() would drop the folder from "src/server/proto/peer.pb.h" with Debian 12's CMake.
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/generated)
set(PEER_PB ${PROJECT_BINARY_DIR}/generated/src/server/proto/peer.pb)
set(OTLP_PB ${PROJECT_BINARY_DIR}/generated/src/server/proto/otlp.pb)
foreach(proto peer otlp)
  set(PB ${PROJECT_BINARY_DIR}/generated/src/server/proto/${proto}.pb)
  add_custom_command(
    OUTPUT ${PB}.cc ${PB}.h
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR}
            --cpp_out=${PROJECT_BINARY_DIR}/generated ${CMAKE_CURRENT_SOURCE_DIR}/proto/${proto}.proto
    DEPENDS proto/${proto}.proto
    VERBATIM)
endforeach()
# With this target, Ninja generates the headers without first building the server's libraries. Lint needs only the headers.
add_custom_target(server_proto_headers DEPENDS ${PEER_PB}.h ${OTLP_PB}.h)

set(COMMAND_PROTOS ${PROJECT_SOURCE_DIR}/client/proto/wire_access.proto ${PROJECT_SOURCE_DIR}/client/proto/wire_commands.proto)
quorate_list_proto_fields("${COMMAND_PROTOS}" ${QUORATE_GENERATED}/src/server/protocol/command_schema.inc)

# Encodes and decodes peer messages, without any networking.
quorate_library(quorate_peer_codec peer/peer_codec.cc peer/placement.cc peer/placement_codec.cc ${PEER_PB}.cc ${PEER_PB}.h)
target_include_directories(quorate_peer_codec SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated)
target_link_libraries(quorate_peer_codec PUBLIC quorate_node quorate_proto)

# The console's files. They are a library of their own, so that editing them does not recompile the server.
file(GLOB page_files CONFIGURE_DEPENDS http/page/*.html http/page/*.css http/page/*.js)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page_files})
set(PAGE_FILES "")
foreach(path IN LISTS page_files)
  cmake_path(GET path FILENAME name)
  file(READ ${path} content)
  string(APPEND PAGE_FILES "  if (name == \"${name}\") return R\"page(${content})page\";\n")
endforeach()
configure_file(http/page.cc.in ${CMAKE_CURRENT_BINARY_DIR}/page.cc @ONLY)
add_library(quorate_page STATIC ${CMAKE_CURRENT_BINARY_DIR}/page.cc)
target_include_directories(quorate_page PRIVATE ${PROJECT_SOURCE_DIR})

# The rest of `quorated`, except main().
quorate_library(quorate_server
  peer_dispatcher.cc serve.cc server.cc
  etcd/etcd_port.cc etcd/etcd_server.cc etcd/forecast_floor.cc etcd/local_store.cc etcd/local_view.cc
  auth/authenticator.cc auth/authorizer.cc auth/catch_up.cc auth/certificate_authentication.cc
  auth/fair_share.cc auth/guess_limiter.cc auth/password_authenticator.cc auth/password_checker.cc
  auth/pending_access.cc auth/quotas.cc auth/redaction.cc
  clients/client_acceptor.cc clients/client_connection.cc clients/client_registry.cc clients/memory_reclaimer.cc
  clients/connection_log.cc
  config/command_line.cc config/descriptor_plan.cc config/dev_mode.cc config/etcd_hints.cc config/flags.cc config/memory_flags.cc
  config/declaration.cc config/exposure.cc config/gateway_threads.cc config/memory_limit.cc config/options.cc
  http/handshake_queue.cc http/http_connection.cc http/http_router.cc http/http_server.cc http/overview_feed.cc
  http/connection_shares.cc http/connection_table.cc http/http_thread.cc http/reply_format.cc http/request_parser.cc
  http2/grpc_call.cc http2/grpc_format.cc http2/header_block.cc http2/http2_connection.cc http2/plain_request.cc
  http2/session.cc http2/stream.cc
  leader_transfer/leader_transfer_policy.cc leader_transfer/replication_policy.cc leader_transfer/slow_leader_monitor.cc
  leader_transfer/preferred_leader_monitor.cc leader_transfer/preferred_leader_policy.cc leader_transfer/stalled_leader_policy.cc
  leader_transfer/handover.cc leader_transfer/successor_ranking.cc
  lifecycle/certificate_watcher.cc lifecycle/config_reloader.cc lifecycle/shutdown_sequence.cc lifecycle/signal_handler.cc
  lifecycle/corruption_monitor.cc lifecycle/repair_policy.cc lifecycle/replication_monitor.cc lifecycle/stall_handler.cc
  metrics/etcd_families.cc metrics/family_builder.cc metrics/gateway_families.cc metrics/network_families.cc
  metrics/process_families.cc
  metrics/raft_families.cc metrics/request_families.cc metrics/state_families.cc metrics/storage_families.cc
  metrics/conflict_tracker.cc metrics/heavy_hitters.cc metrics/memory_families.cc metrics/metrics_page.cc metrics/rejections.cc
  metrics/slow_request_detector.cc
  net/connection.cc net/descriptor_shortage.cc net/handshake_order.cc net/listener.cc net/loop.cc
  net/own_socket.cc net/socket_stats.cc net/transport_security.cc
  peer/handshake.cc peer/message_validation.cc peer/peer_inbound.cc peer/peer_lane.cc peer/peer_prober.cc
  peer/admission.cc peer/etcd_urls.cc peer/link_watchdog.cc peer/peer_transport.cc peer/recorded_address.cc
  peer/clock_reporter.cc peer/strangers.cc
  protocol/errors.cc protocol/member_list.cc protocol/membership_errors.cc protocol/operations.cc protocol/read_consistency.cc
  protocol/reply_body.cc protocol/required_feature.cc protocol/scan_page_writer.cc protocol/session_memory.cc
  protocol/stages.cc protocol/command_traits.cc protocol/command_validation.cc protocol/known_fields.cc
  protocol/database_growth.cc protocol/leader_validation.cc protocol/part_limits.cc protocol/write_errors.cc
  protocol/write_runs.cc
  global/attached_keys.cc global/conflict_index.cc global/footprint.cc global/notice_gate.cc
  reads/direct_read_feeder.cc reads/direct_reader.cc reads/direct_reads.cc reads/key_lookup.cc reads/short_page_reader.cc
  reads/kept_views.cc reads/past_reads.cc reads/read_executor.cc reads/read_scheduler.cc reads/record_lookup.cc
  reads/scan_page_reader.cc rpc/reply_memory.cc rpc/request_memory.cc rpc/request_tracker.cc rpc/responder.cc
  scheduler/heavy_senders.cc scheduler/range_timer.cc scheduler/write_demand.cc scheduler/write_pacer.cc
  scheduler/write_scheduler.cc
  writes/held_renewals.cc writes/renewal_batcher.cc writes/result_gate.cc writes/scheduled_renewals.cc
  writes/shared_senders.cc writes/write_proposer.cc
  service/history_handler.cc service/lease_handler.cc
  service/access_handler.cc service/get_handler.cc service/hello_handler.cc service/leader_transfer_handler.cc
  service/members_handler.cc service/multi_get_handler.cc service/observe_handler.cc service/scan_handler.cc
  service/client_handshake.cc service/request_dispatcher.cc service/salvage_handler.cc
  service/service.cc service/snapshot_handler.cc service/status_handler.cc service/watch_handler.cc service/write_handler.cc
  service/session_handler.cc sessions/session_directory.cc sessions/session_document.cc sessions/session_page.cc
  net/client_certificates.cc status/certificate_report.cc
  startup/force_new_cluster.cc startup/join.cc startup/listeners.cc startup/mistakes.cc startup/peer_routes.cc startup/recovery.cc
  startup/disk_checks.cc startup/first_index.cc startup/join_responder.cc
  status/gateway_sampler.cc status/key_count_worker.cc status/restart_log.cc
  status/monitor.cc status/replica_verifier.cc status/role_reporter.cc status/stats_history.cc status/status.cc
  tracing/collector_url.cc tracing/otlp_exporter.cc tracing/read_index_log.cc tracing/request_log.cc tracing/request_spans.cc
  tracing/blocker_log.cc tracing/request_lines.cc tracing/request_record.cc tracing/request_store.cc
  tracing/gateway_call.cc tracing/resource.cc tracing/retry_after.cc tracing/span_queue.cc tracing/tracer.cc
  util/log_clock.cc util/log_output.cc util/logger.cc util/stall_meter.cc util/watchdog.cc util/worker.cc
  watch/watch_schedule.cc watch/watch_set.cc
  ${OTLP_PB}.cc ${OTLP_PB}.h)
target_link_libraries(quorate_server
  PUBLIC quorate_etcd_api quorate_http_api quorate_node quorate_peer_codec quorate_proto quorate_tls Boost::headers spdlog::spdlog
         prometheus-cpp::core nghttp2::nghttp2 nlohmann_json::nlohmann_json Threads::Threads
  PRIVATE quorate_flags quorate_page)
quorate_split_rare_code(quorate_server
  config/ leader_transfer/ lifecycle/ "serve\\.cc" "sessions/session_(document|page)" startup/ auth/password_checker http/overview_feed
  "metrics/(.*famil|metrics_page)" "net/(client_certificates|descriptor_shortage)"
  "peer/(admission|clock_reporter|etcd_urls|handshake|recorded_address|strangers)" "protocol/member(_list|ship_errors)"
  "service/(access|leader_transfer|members|observe|salvage|session|snapshot)_handler"
  "status/(certificate_report|gateway_sampler|key_count_worker|replica_verifier|restart_log|role_reporter|stats_history)"
  "tracing/(collector_url|otlp_exporter|resource|retry_after)")
quorate_separate_unit(quorate_server requests auth/ clients/ global/ protocol/ reads/ rpc/ scheduler/ service/ sessions/ tracing/ watch/ writes/)
add_dependencies(quorate_server_rare server_proto_headers)

add_executable(quorated main.cc)
quorate_use_jemalloc(quorated)
# cmake/RareCode.cmake explains the order.
target_link_libraries(quorated PRIVATE RocksDB::rocksdb quorate_server)
quorate_prefer_optimized_templates(quorated)
