#include "client/testing/faults/holders.h"

#include <algorithm>
#include <array>
#include <charconv>

namespace quorate::testing::internal {
namespace {

// Each write looks its claims up, so only the latest are kept.
constexpr std::size_t kMaxClaims = 4;
constexpr std::size_t kMaxRemembered = 10'000;  // sessions, and contended keys
// A key with a longer TTL is more likely a marker or a cached value than a lock.
constexpr std::chrono::minutes kMaxTtlOfLock{1};

// etcd's locks and elections queue as NAME/LEASE, with the ID in hexadecimal.
std::optional<Range> EtcdQueueOf(const std::string& key, std::uint64_t lease) {
  std::array<char, 16> digits{};
  const std::string id(digits.data(), std::to_chars(digits.begin(), digits.end(), lease, 16).ptr);
  if (!key.ends_with("/" + id)) return std::nullopt;
  return Range::Prefix(key.substr(0, key.size() - id.size()));
}

}  // namespace

bool Holder::IsRenewedBy(const WriteCall& write) const {
  return (session != 0 && write.session == session) || (lease != 0 && write.lease == lease) ||
         std::ranges::count(write.ttl_keys, key) > 0;
}

void Holders::OnWrite(const WriteCall& write, const WriteOutcome& outcome) {
  const std::lock_guard lock(mutex_);
  const bool opened = outcome.opened_session_ttl.count() > 0;
  if (opened) session_ttls_[outcome.index] = outcome.opened_session_ttl;
  if (session_ttls_.size() > kMaxRemembered) session_ttls_.erase(session_ttls_.begin());
  for (const std::string& key : write.claims) {
    if (outcome.succeeded) {
      std::erase_if(claims_, [&key](const Claim& claim) { return claim.key == key; });
      claims_.push_front({key, outcome.index, opened ? outcome.index : write.session});
    } else if (outcome.executed && contended_.size() < kMaxRemembered) {
      contended_.insert(key);
    }
  }
  claims_.resize(std::min(claims_.size(), kMaxClaims));
}

// Returns nullopt once the claim has ended.
std::optional<Holder> Holders::Find(const Claim& claim, bool& contended) {
  const Result<GetReply> got = cluster_.Get(claim.key);
  if (!got || !got->found) return std::nullopt;
  Holder holder{.key = claim.key, .create_revision = got->create_revision, .lease = got->lease};
  contended = contended_.contains(claim.key);
  if (got->ttl) {
    holder.time_left = *got->ttl;
    return holder.time_left <= kMaxTtlOfLock ? std::optional(holder) : std::nullopt;
  }
  if (got->lease == 0) {
    const auto ttl = session_ttls_.find(claim.session);
    if (ttl == session_ttls_.end() || got->revision != claim.index) return std::nullopt;
    holder.session = claim.session;
    holder.time_left = ttl->second;
    return holder;
  }
  if (const std::optional<Range> queue = EtcdQueueOf(claim.key, got->lease)) {
    const Result<ScanPage> page = cluster_.Scan(*queue);
    if (!page || page->items.empty()) return std::nullopt;
    const Item& first = *std::ranges::min_element(page->items, {}, &Item::create_revision);
    holder = {.key = first.key, .create_revision = first.create_revision, .lease = first.lease};
    contended = page->items.size() > 1;
  }
  const Result<LeaseDetails> details = cluster_.ReadLease(holder.lease);
  if (!details) return std::nullopt;
  holder.time_left = details->lease.remaining;
  return holder;
}

// A write to the key itself takes or releases it.
std::optional<Holder> Holders::FindFor(const WriteCall& write) {
  if (write.role == WriteCall::Role::kAuxiliary || !write.claims.empty()) return std::nullopt;
  const std::lock_guard lock(mutex_);
  if (std::ranges::count(claims_, write.text.key, &Claim::key) > 0) return std::nullopt;
  for (auto claim = claims_.begin(); claim != claims_.end();) {
    bool contended = false;
    std::optional<Holder> holder = Find(*claim, contended);
    if (holder && (contended || holder->time_left <= kMaxRealPause) &&
        (write.role == WriteCall::Role::kOwn || holder->IsRenewedBy(write))) {
      return holder;
    }
    claim = holder ? std::next(claim) : claims_.erase(claim);
  }
  return std::nullopt;
}

void Holders::End(const Holder& holder, const std::function<bool(Clock::duration)>& sleep) {
  constexpr std::chrono::milliseconds kPollInterval{20};
  const auto is_held = [&holder](const Result<GetReply>& got) {
    return got && got->found && got->create_revision == holder.create_revision;
  };
  if (holder.time_left <= kMaxRealPause) {
    const Clock::time_point limit = Clock::now() + 2 * kMaxRealPause;
    while (is_held(cluster_.Get(holder.key)) && Clock::now() < limit && sleep(kPollInterval)) {
    }
  } else if (holder.session != 0) {
    static_cast<void>(cluster_.RevokeSessions({.ids = {holder.session}}));
  } else if (holder.lease != 0) {
    static_cast<void>(cluster_.RevokeLease(holder.lease));
  } else if (const Result<GetReply> got = cluster_.Get(holder.key); is_held(got)) {
    static_cast<void>(
        cluster_.Execute({.when = {Compare::Revision(holder.key, Relation::kEqual, got->revision)},
                          .then = {Change::Delete(holder.key)}}));
  }
}

}  // namespace quorate::testing::internal
