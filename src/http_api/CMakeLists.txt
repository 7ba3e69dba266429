set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS openapi.json)
file(READ openapi.json OPENAPI)
configure_file(openapi.cc.in ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc @ONLY)

quorate_library(quorate_http_api
  admission.cc api.cc events.cc history.cc idempotency.cc keys.cc leases.cc members.cc ranges.cc reply_timer.cc responder.cc routes.cc
  scan.cc scan_lines.cc transaction.cc watch.cc watch_hub.cc
  console/collector.cc console/overview.cc
  parsing/json_body.cc parsing/parameters.cc parsing/preconditions.cc parsing/range_parts.cc
  ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc)
target_link_libraries(quorate_http_api PUBLIC quorate_diagnosis quorate_gateway)
