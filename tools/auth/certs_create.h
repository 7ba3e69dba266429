// quorate certs create: issues the certificates that are missing, and renews those that are named.
#pragma once

#include <string>
#include <vector>

#include "tools/common/exit_code.h"

namespace quorate::tools {

inline constexpr const char* kDefaultClusterName = "quorate";
inline constexpr const char* kDefaultClientName = "client";

struct CertsCreateArguments {
  std::string directory;
  std::string cluster;  // if empty, the CA's cluster or kDefaultClusterName
  std::vector<std::string> hosts;
  std::vector<std::string> clients;
  int days = 365;
  bool renew = false;
};

ExitCode CreateCertificates(const CertsCreateArguments& arguments);

}  // namespace quorate::tools
