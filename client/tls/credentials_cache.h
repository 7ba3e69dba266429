// Shares credentials among all clients of the process that name the same files. A new client can
// thus start with the credentials of an existing one while the files are being replaced.
// Thread-safe.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "client/tls/credentials.h"

namespace quorate::tls {

struct CachedCredentials {
  std::shared_ptr<ReloadableCredentials> credentials{};
  bool is_lent = false;  // only their owner reloads them
};

std::expected<CachedCredentials, std::string> OpenCachedCredentials(const Files& files);

// Gives `credentials` to later clients that name `files`. A node's own clients thus trust exactly
// what the node trusts.
void LendCredentials(const Files& files, const std::shared_ptr<ReloadableCredentials>& credentials);

}  // namespace quorate::tls
