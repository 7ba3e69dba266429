set(STORED_PB ${QUORATE_GENERATED}/src/etcd_format/stored.pb)
add_custom_command(
  OUTPUT ${STORED_PB}.cc ${STORED_PB}.h
  COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --cpp_out=${QUORATE_GENERATED} ${CMAKE_CURRENT_SOURCE_DIR}/stored.proto
  DEPENDS stored.proto
  VERBATIM)
add_library(quorate_etcd_stored STATIC ${STORED_PB}.cc ${STORED_PB}.h)
target_include_directories(quorate_etcd_stored SYSTEM PUBLIC ${QUORATE_GENERATED})
target_link_libraries(quorate_etcd_stored PUBLIC protobuf::libprotobuf-lite)
