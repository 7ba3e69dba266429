#include "client/tls/credentials_cache.h"

#include <array>
#include <map>
#include <utility>

#include "client/common/fork.h"
#include "client/common/mutex.h"

namespace quorate::tls {
namespace {

class CredentialsCache {
 public:
  std::expected<CachedCredentials, std::string> Open(const Files& files) {
    const MutexLock lock(mutex_);
    Entry& entry = by_paths_[{files.ca, files.certificate, files.key}];
    if (auto credentials = entry.credentials.lock()) {
      return CachedCredentials{std::move(credentials), entry.is_lent};
    }
    const auto opened = ReloadableCredentials::Open(files);
    if (!opened) return std::unexpected(opened.error());
    entry = {.credentials = *opened, .is_lent = false};
    return CachedCredentials{*opened, false};
  }

  void Lend(const Files& files, const std::shared_ptr<ReloadableCredentials>& credentials) {
    const MutexLock lock(mutex_);
    Entry& entry = by_paths_[{files.ca, files.certificate, files.key}];
    entry = {.credentials = credentials, .is_lent = true};
  }

 private:
  struct Entry {
    std::weak_ptr<ReloadableCredentials> credentials;
    bool is_lent;
  };

  Mutex mutex_;
  std::map<std::array<std::string, 3>, Entry> by_paths_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace

std::expected<CachedCredentials, std::string> OpenCachedCredentials(const Files& files) {
  return PerProcess<CredentialsCache>().Open(files);
}

void LendCredentials(const Files& files,
                     const std::shared_ptr<ReloadableCredentials>& credentials) {
  PerProcess<CredentialsCache>().Lend(files, credentials);
}

}  // namespace quorate::tls
