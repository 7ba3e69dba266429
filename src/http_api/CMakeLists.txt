set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS openapi.json)
file(READ openapi.json OPENAPI)
configure_file(openapi.cc.in ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc @ONLY)

quorate_library(quorate_http_api
  access_rules.cc admission.cc api.cc sharing/call_timer.cc client_pool.cc events.cc history.cc host_names.cc parsing/json_body.cc
  idempotency.cc keys.cc leases.cc members.cc message/message.cc message/replies.cc reply_timer.cc parsing/parameters.cc parsing/preconditions.cc
  parsing/range_parts.cc ranges.cc responder.cc routes.cc scan.cc scan_lines.cc scanner_pool.cc transaction.cc user_client.cc watch.cc watch_hub.cc
  console/collector.cc console/overview.cc health/forwarding_probe.cc sharing/document.cc
  sharing/call_window.cc sharing/lanes.cc sharing/permit.cc sharing/read_confirmer.cc
  ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc
  HEADERS <nlohmann/json.hpp> <quorate/client.h>)
target_link_libraries(quorate_http_api PUBLIC quorate_base quorate_client quorate_diagnosis quorate_format quorate_memory)
