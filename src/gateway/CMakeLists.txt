quorate_library(quorate_gateway
  access/access_rules.cc access/host_names.cc
  clients/client_pool.cc clients/logins.cc clients/scanner_pool.cc clients/user_client.cc
  health/forwarding_probe.cc
  message/message.cc message/replies.cc
  reads/local_reads.cc reads/node_reader.cc reads/prompt_confirmer.cc
  sharing/call_timer.cc sharing/call_window.cc sharing/document.cc sharing/lanes.cc sharing/permit.cc sharing/read_confirmer.cc)
target_link_libraries(quorate_gateway PUBLIC quorate_base quorate_client quorate_format quorate_memory)
