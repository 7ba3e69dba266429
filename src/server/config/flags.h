// Checks the rules that span several flags, and derives the options that have no flag of their own.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/common/parse.h"
#include "src/server/config/options.h"

namespace quorate::server {

// Most flags are parsed straight into `options`. The other fields hold the flags whose meaning
// depends on other flags, and are empty unless set. The syntax of each value has been checked.
struct Flags {
  ServerOptions options;
  std::string join;
  std::string advertise_http_addr;
  std::string advertise_etcd_addr;
  std::string tls;
  std::string tls_clients;
  memory::Sizes memory;
};

// Validates and completes the options. `source` maps a flag name to the place where its value was
// set. The error message starts with that place.
Parsed<ServerOptions> BuildOptions(const Flags& flags,
                                   const std::function<std::string(const std::string&)>& source);

// The flags that are set but have no effect without --etcd-addr.
std::vector<std::string> UnusedEtcdFlags(const ServerOptions& options);

}  // namespace quorate::server
