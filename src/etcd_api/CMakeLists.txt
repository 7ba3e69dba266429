foreach(name etcd etcd_auth etcd_cluster etcd_common etcd_concurrency etcd_kv etcd_lease etcd_watch)
  list(APPEND ETCD_PROTOS ${CMAKE_CURRENT_SOURCE_DIR}/proto/${name}.proto)
  list(APPEND ETCD_PB ${QUORATE_GENERATED}/src/etcd_api/proto/${name}.pb.cc ${QUORATE_GENERATED}/src/etcd_api/proto/${name}.pb.h)
endforeach()
add_custom_command(
  OUTPUT ${ETCD_PB}
  COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --cpp_out=${QUORATE_GENERATED} ${ETCD_PROTOS}
  DEPENDS ${ETCD_PROTOS}
  VERBATIM)
add_library(quorate_etcd_proto STATIC ${ETCD_PB})
# As one file, the sources parse Protobuf's headers once, and can inline each other's parsers.
set_target_properties(quorate_etcd_proto PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_include_directories(quorate_etcd_proto SYSTEM PUBLIC ${QUORATE_GENERATED})
target_link_libraries(quorate_etcd_proto PUBLIC protobuf::libprotobuf-lite)

quorate_list_proto_fields("${ETCD_PROTOS}" ${QUORATE_GENERATED}/src/etcd_api/proto/schema.inc)

# The routes and the conversion of the JSON API, which `quorate test` uses without the rest of the port.
quorate_library(quorate_etcd_json json/json_reader.cc json/json_writer.cc json/routes.cc json/schema.cc)
target_link_libraries(quorate_etcd_json PRIVATE quorate_etcd_proto quorate_format nlohmann_json::nlohmann_json)

quorate_library(quorate_etcd_api
  api.cc call_plan.cc call_subject.cc counted_call.cc dev_history.cc dispatcher.cc health_watch.cc node_monitor.cc probes.cc queued_call.cc
  scrapes.cc serializable_level.cc unimplemented.cc
  auth/callers.cc auth/policy_editor.cc auth/policy_rules.cc auth/policy_service.cc auth/service.cc auth/token.cc auth/token_authority.cc
  cluster/maintenance.cc cluster/member_list.cc cluster/service.cc
  concurrency/contender.cc concurrency/observe.cc concurrency/queue.cc concurrency/service.cc
  concurrency/waiting_call.cc
  json/error_reply.cc json/json_call.cc json/serve_json.cc
  kv/compaction.cc kv/comparison.cc kv/count_cache.cc kv/key_read.cc kv/list_memory.cc
  kv/page_queue.cc kv/prefetched_keys.cc kv/query.cc kv/range_stream.cc kv/read_level.cc kv/read_state.cc kv/reads.cc
  kv/responses.cc kv/selection.cc kv/service.cc kv/validation.cc kv/view.cc kv/write_errors.cc
  kv/write_plan.cc kv/writes.cc
  lease/keep_alive.cc lease/revision.cc lease/service.cc
  rpc/call_counters.cc rpc/exchange.cc rpc/key_space.cc rpc/request_parts.cc rpc/status.cc
  snapshot/bolt_writer.cc snapshot/contents.cc snapshot/hash.cc snapshot/jobs.cc snapshot/service.cc
  snapshot/snapshot_file.cc snapshot/store_call.cc
  watch/change_window.cc watch/delivery.cc watch/event.cc watch/feed.cc watch/hub.cc watch/invalid_token.cc watch/native_source.cc watch/registry.cc
  watch/fetcher.cc watch/other_members.cc watch/page_memory.cc watch/responder.cc watch/service.cc watch/staleness.cc watch/stream.cc)
target_link_libraries(quorate_etcd_api PUBLIC quorate_sorter quorate_etcd_access quorate_etcd_json quorate_etcd_proto quorate_gateway
                      PRIVATE quorate_etcd_stored quorate_proto quorate_tls)
quorate_split_rare_code(quorate_etcd_api auth/policy_ cluster/ dev_history health_watch probes scrapes unimplemented
                        "snapshot/(jobs|service|store_call)")
