#include "client/types/connection_settings.h"

#include <cstddef>
#include <cstdlib>
#include <fstream>

#include "client/common/address.h"
#include "client/common/route.h"
#include "client/common/zero_byte.h"
#include "client/proto/limits.h"

namespace quorate::internal {

Options ConnectionSettings::ToOptions() const {
  Options options{.endpoints = endpoints, .tls = tls, .sign_in = {.user = user}};
  for (const std::string& route : routes) {
    const std::size_t equals = route.find('=');
    options.routes[route.substr(0, equals)] = route.substr(equals + 1);
  }
  const char* const secret = std::getenv(kSecretVariable);
  if (!secret_file.empty()) {
    options.sign_in.secret = secret_from_file;
  } else if (!user.empty() && secret != nullptr) {
    options.sign_in.secret = secret;
  }
  return options;
}

Parsed<std::string> NormalizeEndpoint(const std::string& text) {
  return ParseHostPort(text).transform(&HostPort::ToString);
}

Parsed<std::string> NormalizeRoute(const std::string& text) {
  return ParseRoute(text).transform(&AddressRoute::ToString);
}

Parsed<std::string> ReadSecretFile(const std::string& path) {
  // Leaves room for the spaces and the carriage return that may follow a password.
  constexpr std::size_t kMaxLineBytes = 4 * wire::kMaxSecretBytes;
  std::ifstream file(path);
  std::string secret;
  for (char c = 0; secret.size() <= kMaxLineBytes && file.get(c) && c != '\n';) secret += c;
  if (secret.size() <= kMaxLineBytes) secret.erase(secret.find_last_not_of("\r ") + 1);
  if (secret.size() > wire::kMaxSecretBytes) {
    return std::unexpected("the first line of " + path + " is too long: a password is limited to " +
                           std::to_string(wire::kMaxSecretBytes) + " bytes");
  }
  if (const auto valid = ValidateNoZeroByte(secret); !valid) {
    return std::unexpected(path + " " + valid.error());
  }
  if (secret.empty() || file.bad()) {
    return std::unexpected(path + " cannot be read, or its first line is empty");
  }
  return secret;
}

}  // namespace quorate::internal
