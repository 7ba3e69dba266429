# What programs say in JSON, on the command line and over HTTP.
quorate_library(quorate_json
  arguments.cc base64.cc changes.cc line.cc replies.cc
  HEADERS <nlohmann/json.hpp> <quorate/client.h>)
target_link_libraries(quorate_json PUBLIC quorate_base quorate_client nlohmann_json::nlohmann_json)
