// Options::FromEnvironment(). Each error begins with the name of its variable.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "client/common/address.h"
#include "client/common/user_name.h"
#include "client/common/validation.h"
#include "client/proto/limits.h"
#include "client/tls/pem_file.h"
#include "client/types/connection_settings.h"
#include "client/types/errors.h"

namespace quorate {
namespace internal {
namespace {

constexpr char kTlsAuthorityAlias[] = "QUORATE_TLS_CA";

// An empty variable counts as unset.
std::string ValueOfVariable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::unexpected<std::string> BadVariable(const char* name, const std::string& reason) {
  return std::unexpected(name + (": " + reason));
}

// Keeps `items` if the variable is unset.
Validation<> ReadListVariable(const char* name,
                              Parsed<std::string> (*normalize)(const std::string&),
                              std::vector<std::string>& items) {
  const std::string list = ValueOfVariable(name);
  if (list.empty()) return {};
  items.clear();
  for (const std::string_view text : SplitList(list)) {
    Parsed<std::string> item = normalize(std::string(text));
    if (!item) return BadVariable(name, item.error());
    items.push_back(*std::move(item));
  }
  if (items.empty()) return BadVariable(name, "all items of the list are empty");
  return {};
}

// The client loads the file, and reports errors in its content.
Validation<> ReadPemVariable(const char* name, std::string& path) {
  path = ValueOfVariable(name);
  if (path.empty()) return {};
  // The message must not show a private key that was given in place of its file.
  if (path.find("-----BEGIN") != std::string::npos) {
    return BadVariable(name, "expected the name of a file, and not its content");
  }
  if (::faccessat(AT_FDCWD, path.c_str(), R_OK, AT_EACCESS) != 0) {
    const std::string reason = std::generic_category().message(errno);
    return BadVariable(name, Quoted(path) + " cannot be read: " + reason);
  }
  if (const auto valid = tls::ValidatePemSize(path); !valid) {
    return BadVariable(name, Quoted(path) + ": " + valid.error());
  }
  return {};
}

Validation<> ReadAuthorityVariable(std::string& path) {
  const std::string main = ValueOfVariable(kTlsAuthorityVariable);
  const std::string alias = ValueOfVariable(kTlsAuthorityAlias);
  if (!main.empty() && !alias.empty() && alias != main) {
    return BadVariable(kTlsAuthorityAlias, std::string("this is an alias of ") +
                                               kTlsAuthorityVariable +
                                               ", which is set to another value");
  }
  return ReadPemVariable(main.empty() ? kTlsAuthorityAlias : kTlsAuthorityVariable, path);
}

Validation<> ReadTlsVariables(Tls& files) {
  files.name = ValueOfVariable(kTlsNameVariable);
  if (auto read = ReadAuthorityVariable(files.authority); !read) return read;
  if (auto read = ReadPemVariable(kTlsCertificateVariable, files.certificate); !read) return read;
  if (auto read = ReadPemVariable(kTlsKeyVariable, files.key); !read) return read;
  if (files.certificate.empty() != files.key.empty()) {
    return BadVariable(files.key.empty() ? kTlsKeyVariable : kTlsCertificateVariable,
                       "not set, but a client certificate and its private key need each other");
  }
  if (files.authority.empty() && !(files.certificate.empty() && files.name.empty())) {
    return BadVariable(kTlsAuthorityVariable, "not set, but the other TLS variables need it");
  }
  return {};
}

Validation<> ReadUserVariables(ConnectionSettings& settings) {
  settings.user = ValueOfVariable(kUserVariable);
  if (!settings.user.empty() && !IsValidUserName(settings.user)) {
    return BadVariable(kUserVariable,
                       Quoted(settings.user) + " is not valid: " + std::string(kUserNameRule));
  }
  settings.secret_file = ValueOfVariable(kSecretFileVariable);
  if (settings.secret_file.empty()) return {};
  Parsed<std::string> secret = ReadSecretFile(settings.secret_file);
  if (!secret) return BadVariable(kSecretFileVariable, secret.error());
  settings.secret_from_file = *std::move(secret);
  return {};
}

Parsed<Options> ReadConnectionVariables() {
  ConnectionSettings settings;
  Validation<> read = ReadListVariable(kEndpointsVariable, NormalizeEndpoint, settings.endpoints);
  if (read) read = ReadListVariable(kRouteVariable, NormalizeRoute, settings.routes);
  if (read) read = ReadTlsVariables(settings.tls);
  if (read) read = ReadUserVariables(settings);
  if (!read) return std::unexpected(std::move(read.error()));
  Options options = settings.ToOptions();
  if (options.sign_in.secret.size() > wire::kMaxSecretBytes) {
    return BadVariable(kSecretVariable, "a password is limited to " +
                                            std::to_string(wire::kMaxSecretBytes) + " bytes");
  }
  return options;
}

}  // namespace
}  // namespace internal

Result<Options> Options::FromEnvironment() {
  return internal::ReadConnectionVariables().transform_error(internal::InvalidError);
}

}  // namespace quorate
