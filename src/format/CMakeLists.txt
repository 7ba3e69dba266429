# The JSON output and argument parsing that the command line and the HTTP API share.
quorate_library(quorate_format
  arguments.cc backups.cc base64.cc changes.cc escape.cc history.cc line.cc numbers.cc replies.cc request_groups.cc
  request_filter.cc status.cc transaction.cc unescape.cc)
target_link_libraries(quorate_format PUBLIC quorate_base quorate_client nlohmann_json::nlohmann_json
                                     PRIVATE quorate_proto OpenSSL::Crypto)
