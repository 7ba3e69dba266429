#include "src/server/auth/quotas.h"

#include <algorithm>
#include <format>

#include "src/server/protocol/errors.h"

namespace quorate::server {
namespace {

wire::Error QuotaExceeded(const wire::User& user, const char* what, std::uint64_t limit) {
  return MakeError(
      wire::OVERLOADED, wire::CAUSE_USER_QUOTA,
      std::format("user {} exceeds its rate limit on this node ({} {}). Back off and retry",
                  user.name(), limit, what),
      OverLimit{limit, limit});
}

}  // namespace

Quotas::Usage& Quotas::Refill(const wire::User& user, raft::Time now) {
  const double requests = user.requests_per_second();
  const auto byte_rate = static_cast<double>(user.bytes_per_second());
  Usage& usage = users_[user.name()];
  const double seconds = std::chrono::duration<double>(now - usage.refilled_at).count();
  usage.refilled_at = now;
  usage.requests = std::min(requests, usage.requests + seconds * requests);
  usage.bytes = std::min(byte_rate, usage.bytes + seconds * byte_rate);
  return usage;
}

void Quotas::Charge(const wire::User& user, std::uint64_t bytes, raft::Time now) {
  const auto byte_rate = static_cast<double>(user.bytes_per_second());
  if (byte_rate == 0) return;
  Usage& usage = Refill(user, now);
  usage.bytes =
      std::min(usage.bytes, std::max(usage.bytes - static_cast<double>(bytes), -byte_rate));
}

Validation<wire::Error> Quotas::AdmitRequest(const wire::User& user, std::size_t bytes,
                                             raft::Time now) {
  const double requests = user.requests_per_second();
  const auto byte_rate = static_cast<double>(user.bytes_per_second());
  if (!HasRateLimit(user)) return {};
  Usage& usage = Refill(user, now);
  if (requests != 0 && usage.requests < 1) {
    return std::unexpected(QuotaExceeded(user, "requests per second", user.requests_per_second()));
  }
  if (byte_rate != 0 && bytes != 0 && usage.bytes <= 0) {
    return std::unexpected(QuotaExceeded(user, "bytes per second", user.bytes_per_second()));
  }
  if (requests != 0) usage.requests -= 1;
  if (byte_rate != 0) usage.bytes -= static_cast<double>(bytes);
  return {};
}

Validation<wire::Error> Quotas::AdmitClient(const wire::User& user, const Client& client) {
  std::set<const Client*>& clients = users_[user.name()].clients;
  const auto direct = std::count_if(clients.begin(), clients.end(),
                                    [](const Client* other) { return !other->via_member; });
  const bool counts = !client.via_member && user.connections() != 0;
  if (counts && direct >= static_cast<std::ptrdiff_t>(user.connections())) {
    return std::unexpected(QuotaExceeded(user, "connections", user.connections()));
  }
  clients.insert(&client);
  return {};
}

void Quotas::ReleaseClient(const Client& client) {
  const auto user = users_.find(client.user);
  if (user != users_.end()) user->second.clients.erase(&client);
}

Validation<wire::Error> Quotas::ValidateWatchQuota(const wire::User& user) const {
  const auto usage = users_.find(user.name());
  if (user.watches() == 0 || usage == users_.end()) return {};
  std::size_t held = 0;
  for (const Client* client : usage->second.clients) held += client->watches;
  if (held < user.watches()) return {};
  return std::unexpected(QuotaExceeded(user, "watches", user.watches()));
}

}  // namespace quorate::server
