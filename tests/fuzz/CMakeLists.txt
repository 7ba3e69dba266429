# Fuzz targets. By default each is a test, in which the built-in driver runs its seeds and a fixed number of mutations.
# With QUORATE_FUZZ (the preset `fuzz`, clang only) each is a libFuzzer program, and the target `fuzz` builds them all.

# quorate_fuzz(NAME ROUNDS N LIBRARIES LIBS... SOURCES FILES...) builds NAME_fuzz.cc.
function(quorate_fuzz name)
  cmake_parse_arguments(ARG "" "ROUNDS" "LIBRARIES;SOURCES" ${ARGN})
  set(target fuzz_${name})
  add_executable(${target} ${name}_fuzz.cc ${ARG_SOURCES})
  quorate_compile_as_one(${target})
  if(NOT QUORATE_BRIEF_FUZZ)
    quorate_optimize(1 ${target})
  endif()
  target_link_libraries(${target} PRIVATE fuzz_driver ${ARG_LIBRARIES})
  set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  if(QUORATE_FUZZ)
    add_dependencies(fuzz ${target})
  else()
    quorate_test(${target} COMMAND ${target} --rounds ${ARG_ROUNDS})
    set_tests_properties(${target} PROPERTIES TIMEOUT 300 WORKING_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
    quorate_slow_tests(${target})
  endif()
endfunction()

if(QUORATE_FUZZ)
  add_library(fuzz_driver OBJECT libfuzzer.cc)
  target_link_options(fuzz_driver INTERFACE -fsanitize=fuzzer)
else()
  add_library(fuzz_driver OBJECT driver.cc mutator.cc)
endif()
target_link_libraries(fuzz_driver PUBLIC quorate_raft)  # for its assertions

add_custom_target(fuzz)

# The libFuzzer build compiles only the parsers, since their libraries would bring the whole client with them.
if(QUORATE_FUZZ)
  set(PARSERS client/net/codec.cc client/net/history_codec.cc client/net/page_codec.cc
      client/net/status_codec.cc client/types/access.cc client/tls/openssl_use.cc client/tls/password.cc
      client/call/commands.cc client/call/call_trace.cc client/call/plain_transaction.cc
      client/types/level.cc client/types/result.cc client/types/seen.cc client/types/sign_in.cc client/types/token.cc
      client/tls/certificate.cc src/format/arguments.cc src/format/escape.cc src/format/base64.cc
      src/gateway/access/access_rules.cc src/gateway/access/host_names.cc src/gateway/message/message.cc src/http_api/parsing/parameters.cc)
  list(TRANSFORM PARSERS PREPEND ${PROJECT_SOURCE_DIR}/)
  quorate_library(fuzz_parsers ${PARSERS})
  target_include_directories(fuzz_parsers PUBLIC ${PROJECT_SOURCE_DIR}/client/include)
  target_link_libraries(fuzz_parsers PUBLIC quorate_memory quorate_proto Boost::headers OpenSSL::Crypto)
else()
  add_library(fuzz_parsers INTERFACE)
  target_link_libraries(fuzz_parsers INTERFACE quorate_http_api quorate_tls quorate_proto)
endif()

quorate_fuzz(client_frame ROUNDS 200000 LIBRARIES fuzz_parsers)
quorate_fuzz(unauthenticated ROUNDS 200000 LIBRARIES fuzz_parsers)
quorate_fuzz(peer_frame ROUNDS 200000 LIBRARIES quorate_peer_codec)
quorate_fuzz(configuration ROUNDS 1000000 LIBRARIES quorate_raft)
quorate_fuzz(record ROUNDS 500000 LIBRARIES quorate_node)
quorate_fuzz(command ROUNDS 20000 LIBRARIES quorate_commands quorate_proto
             SOURCES ${PROJECT_SOURCE_DIR}/tests/sim/state/model_keys.cc)
if(QUORATE_FUZZ)
  set(TRANSCODER src/etcd_api/json/json_reader.cc src/etcd_api/json/json_writer.cc src/etcd_api/json/schema.cc
      src/format/base64.cc src/format/escape.cc)
  list(TRANSFORM TRANSCODER PREPEND ${PROJECT_SOURCE_DIR}/)
  quorate_fuzz(etcd_json LIBRARIES quorate_proto nlohmann_json::nlohmann_json OpenSSL::Crypto SOURCES ${TRANSCODER})
else()
  quorate_fuzz(etcd_json ROUNDS 100000 LIBRARIES quorate_etcd_api)
endif()
if(QUORATE_FUZZ)
  set(HTTP2 grpc_call.cc grpc_format.cc header_block.cc plain_request.cc session.cc stream.cc)
  list(TRANSFORM HTTP2 PREPEND ${PROJECT_SOURCE_DIR}/src/server/http2/)
  quorate_fuzz(http2 LIBRARIES fuzz_parsers nghttp2::nghttp2
               SOURCES ${HTTP2} ${PROJECT_SOURCE_DIR}/src/etcd_api/rpc/status.cc)
else()
  quorate_fuzz(http2 ROUNDS 20000 LIBRARIES quorate_server)
endif()
quorate_fuzz(etcd_file ROUNDS 100000 LIBRARIES memory_file_system quorate_etcd_reader)
quorate_fuzz(manifest ROUNDS 200000 LIBRARIES memory_file_system)
quorate_fuzz(data_dir ROUNDS 100000 LIBRARIES memory_file_system quorate_node)
quorate_fuzz(log ROUNDS 200000 LIBRARIES memory_file_system quorate_node SOURCES log_check.cc)
quorate_fuzz(log_history ROUNDS 30000 LIBRARIES memory_file_system quorate_node SOURCES log_check.cc)

# CI fuzzes the parsers that a client reaches before it signs in. Most other targets need the whole node, with sanitizers.
set(sample client_frame http2 unauthenticated)

if(QUORATE_FUZZ)
  list(TRANSFORM sample PREPEND fuzz_)
  add_custom_target(fuzz_sample DEPENDS ${sample})
else()
  # Tests the driver itself. It must find a deliberate bug and print how to reproduce it.
  quorate_fuzz(planted ROUNDS 100000 LIBRARIES quorate_raft)
  set_tests_properties(fuzz_planted PROPERTIES PASS_REGULAR_EXPRESSION "to see it again: .*fuzz_planted.reproducer")

  # These run libFuzzer briefly. They are skipped if the preset `fuzz` is not built.
  set(run ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py)
  quorate_test(libfuzzer COMMAND ${run} --seconds 6 ${sample})
  quorate_test(libfuzzer_slow COMMAND ${run} --seconds 20)
  set_tests_properties(libfuzzer libfuzzer_slow PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 RESOURCE_LOCK corpus)
  quorate_slow_tests(libfuzzer_slow)
endif()
