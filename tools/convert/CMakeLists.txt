# The parsers are a library of their own, so that they can be fuzzed without the client and RocksDB.
quorate_library(quorate_etcd_reader bolt_reader.cc etcd_file.cc wal_reader.cc)
target_link_libraries(quorate_etcd_reader PUBLIC quorate_base quorate_etcd_stored)

quorate_library(quorate_conversion access_rows.cc convert.cc derived_id.cc input.cc missing_writes.cc request_survey.cc state_writer.cc survey.cc
                v2_keys.cc)
target_link_libraries(quorate_conversion PUBLIC quorate_etcd_reader quorate_tools
                      PRIVATE quorate_etcd_access quorate_proto quorate_sorter quorate_state OpenSSL::Crypto)

add_executable(quorate-convert main.cc)
target_link_libraries(quorate-convert PRIVATE quorate_conversion)
quorate_optimize(0 quorate-convert)
