# The wire protocol: messages, framing and limits. The client, the server and storage (to decode commands) link it.
# The schema's files import each other by their bare names, but the sources include "client/proto/wire.pb.h".
set(WIRE_SCHEMA wire wire_access wire_cluster wire_commands wire_connection wire_errors wire_headers wire_reads)
set(WIRE_GENERATED ${QUORATE_GENERATED}/client/proto)
set(WIRE_PROTOS "")
set(WIRE_PB "")
foreach(name IN LISTS WIRE_SCHEMA)
  list(APPEND WIRE_PROTOS ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto)
  list(APPEND WIRE_PB ${WIRE_GENERATED}/${name}.pb.cc ${WIRE_GENERATED}/${name}.pb.h)
endforeach()
file(MAKE_DIRECTORY ${WIRE_GENERATED})
add_custom_command(
  OUTPUT ${WIRE_PB}
  COMMAND protobuf::protoc --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${WIRE_GENERATED} ${WIRE_PROTOS}
  DEPENDS ${WIRE_PROTOS} protobuf::protoc
  VERBATIM)
add_library(quorate_proto STATIC duplicate_keys.cc field_counts.cc frame.cc record_digest.cc trace_context.cc ${WIRE_PB})
# In one file, the parser of a message can inline the parsers of its fields.
set_target_properties(quorate_proto PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_compile_features(quorate_proto PUBLIC cxx_std_23)
target_link_libraries(quorate_proto PUBLIC ${QUORATE_PROTOBUF})
