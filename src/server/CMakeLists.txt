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

# What nodes say to each other, and nothing of how it gets there.
quorate_library(quorate_peer_codec peer_codec.cc ${PEER_PB}.cc ${PEER_PB}.h)
target_include_directories(quorate_peer_codec SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated)
target_link_libraries(quorate_peer_codec PUBLIC quorate_node quorate_proto)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS page.html)
file(READ page.html PAGE)
configure_file(page.cc.in ${CMAKE_CURRENT_BINARY_DIR}/page.cc @ONLY)

# Everything else of `quorated` but main().
quorate_library(quorate_server
  access_handler.cc answers.cc busiest.cc catch_up.cc certificate_watcher.cc change_refusal.cc collector.cc collector_url.cc
  command_line.cc confirmations.cc connection.cc contradiction.cc errors.cc exposure.cc fair_share.cc flags.cc gate.cc
  get_handler.cc greeting.cc hand_over.cc hello_handler.cc history.cc http.cc join.cc lead_handler.cc links.cc listener.cc
  logger.cc loop.cc member_list.cc members_handler.cc memory_limit.cc metrics.cc monitor.cc multi_get_handler.cc
  observe_handler.cc operations.cc options.cc peer_inbound.cc peer_lane.cc peer_transport.cc pending_access.cc quotas.cc
  range_index.cc read_contract.cc reads.cc recover_alone.cc recovery.cc redaction.cc replica_verifier.cc request_log.cc
  request_spans.cc requests.cc resolver.cc routes.cc scan_handler.cc security.cc server.cc server_http.cc service.cc sign_in.cc
  slow_leader.cc slowness.cc snapshot_handler.cc span_queue.cc stages.cc status.cc status_handler.cc traces.cc watch_handler.cc
  watch_schedule.cc watches.cc worker.cc write_cost.cc write_handler.cc write_scheduler.cc
  ${CMAKE_CURRENT_BINARY_DIR}/page.cc ${OTLP_PB}.cc ${OTLP_PB}.h
  HEADERS <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp> <boost/asio/steady_timer.hpp> <boost/asio/write.hpp>
          <client/proto/wire.pb.h> <spdlog/logger.h>)
target_link_libraries(quorate_server
  PUBLIC quorate_http_api quorate_node quorate_peer_codec quorate_proto quorate_tls Boost::headers spdlog::spdlog
         prometheus-cpp::core nlohmann_json::nlohmann_json Threads::Threads
  PRIVATE quorate_cli)
# One io_context on one thread; no deprecated interfaces.
target_compile_definitions(quorate_server PUBLIC BOOST_ASIO_NO_DEPRECATED
                           QUORATE_VERSION="${PROJECT_VERSION}")

add_executable(quorated main.cc)
target_link_libraries(quorated PRIVATE quorate_server)
