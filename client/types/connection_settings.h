// The settings that say where a cluster is and how to sign in. Options::FromEnvironment() takes
// them from the variables below. The CLI also takes them from its flags and configuration file.
#pragma once

#include <string>
#include <vector>

#include "client/common/parse.h"
#include "quorate/options.h"

namespace quorate::internal {

inline constexpr char kEndpointsVariable[] = "QUORATE_ENDPOINTS";
inline constexpr char kRouteVariable[] = "QUORATE_ROUTE";
inline constexpr char kTlsAuthorityVariable[] = "QUORATE_TLS_AUTHORITY";
inline constexpr char kTlsCertificateVariable[] = "QUORATE_TLS_CERTIFICATE";
inline constexpr char kTlsKeyVariable[] = "QUORATE_TLS_KEY";
inline constexpr char kTlsNameVariable[] = "QUORATE_TLS_NAME";
inline constexpr char kUserVariable[] = "QUORATE_USER";
inline constexpr char kSecretVariable[] = "QUORATE_SECRET";
inline constexpr char kSecretFileVariable[] = "QUORATE_SECRET_FILE";

struct ConnectionSettings {
  // By default, those of `./run cluster`.
  std::vector<std::string> endpoints{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"};
  std::vector<std::string> routes{};  // each FROM=TO
  Tls tls{};
  std::string user{};  // empty: the certificate names the user
  std::string secret_file{};
  std::string secret_from_file{};

  // Without a `secret_file`, the password comes from QUORATE_SECRET. It has no flag, because every
  // user of a machine can read a program's arguments.
  Options ToOptions() const;
};

// These two check one item of their list, and return its canonical form.
Parsed<std::string> NormalizeEndpoint(const std::string& text);
Parsed<std::string> NormalizeRoute(const std::string& text);

// Returns the password in the first line of a file, which may be a pipe. The error names `path`.
Parsed<std::string> ReadSecretFile(const std::string& path);

}  // namespace quorate::internal
