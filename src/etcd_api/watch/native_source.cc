#include "src/etcd_api/watch/native_source.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <optional>
#include <utility>

#include "base/key_set.h"
#include "client/types/errors.h"
#include "src/etcd_api/watch/change_window.h"
#include "src/etcd_api/watch/other_members.h"

namespace quorate::etcd_api::watch {
namespace {

constexpr std::chrono::milliseconds kRetryPause{100};
// After a failure of the local node, the client library chooses the node for this long.
constexpr std::chrono::seconds kLocalNodePause{10};
// How long a rejected request is retried. A cancelled native watch counts against the user's quota
// until its poll ends, and a rate limit delays a user for about a second.
constexpr std::chrono::milliseconds kMaxWatchQuotaWait{1'500};
constexpr std::chrono::seconds kMaxRateLimitWait{2};  // unless other requests succeed
constexpr std::chrono::seconds kMaxOverloadWait{10};
// Long enough to ask the other nodes several times after one has reported a corrupt database.
constexpr std::chrono::seconds kMaxCorruptionWait{1};

// The start of a request's series of rejections.
using RejectedSince = std::optional<Clock::time_point>;

// Returns a wait of about `interval` that ends at a multiple of it. The polls of idle feeds then
// end together, and share their system calls and thread wake-ups.
std::chrono::milliseconds AlignedWait(std::chrono::milliseconds interval) {
  if (interval.count() == 0) return interval;
  const auto now = std::chrono::floor<std::chrono::milliseconds>(Clock::now().time_since_epoch());
  const auto wait = interval - now % interval;
  return wait < interval / 4 ? wait + interval : wait;
}

bool IsFinal(const Error& error) {
  switch (error.code) {
    case ErrorCode::kCancelled:
    case ErrorCode::kClosed:
    case ErrorCode::kCompacted:
    case ErrorCode::kDenied:
    case ErrorCode::kDiverged:
    case ErrorCode::kInvalid:
    case ErrorCode::kTooLarge:
    case ErrorCode::kUnsupported:
      return true;
    default:
      return false;
  }
}

KeySet WatchableKeys(const Access& access, const User& user) {
  if (access.administers) return KeySet::All();
  std::vector<KeySet::Span> spans;
  bool join = false;
  for (const Role& role : access.roles) {
    if (std::ranges::find(user.roles, role.name) == user.roles.end()) continue;
    join = join || role.joins_grants || !role.ranges.empty();
    for (const Grant& grant : role.grants) {
      if (grant.watch) spans.push_back({grant.prefix, Range::Prefix(grant.prefix).last});
    }
    for (const RangeGrant& grant : role.ranges) {
      if (grant.watch) spans.push_back({grant.first, grant.last.value_or(grant.first + '\0')});
    }
  }
  return {std::move(spans), join};
}

class NativeSource final : public Source, public std::enable_shared_from_this<NativeSource> {
 public:
  NativeSource(const Exchange& exchange, std::chrono::milliseconds bound)
      : node_(exchange.node),
        reads_(*exchange.reads),
        user_(exchange.user),
        keys_(exchange.keys),
        bound_(bound) {}

  void ReadState(const Cancellation& cancellation, std::uint64_t oldest_start,
                 StateCallback done) override {
    AskForState({cancellation, oldest_start, std::move(done)});
  }

  void NextPage(PageRequest request, PageCallback done) override {
    AskForPage({std::move(request), std::move(done)});
  }

  Clock::time_point fresh_at() const override { return fresh_at_; }

 private:
  struct StateRead {
    Cancellation cancellation;
    std::uint64_t oldest_start = UINT64_MAX;
    StateCallback done;
    RejectedSince rejected_since{};
  };
  struct PageRead {
    PageRequest request;
    PageCallback done;
    RejectedSince rejected_since{};
  };

  // A read on this thread would need the same request for its confirmation.
  void AskForState(StateRead read) {
    const auto options = ReadOptions().Cancellation(read.cancellation);
    user_->client.AsyncReadHistory(
        options, [self = shared_from_this(), asked_at = Clock::now(),
                  read = std::move(read)](const Result<HistoryPage>& history) mutable {
          if (!history) return self->OnStateError(history.error(), std::move(read));
          self->fresh_at_ = std::max(self->fresh_at_, asked_at);
          self->AwaitFloor(*history, std::move(read));
        });
  }

  // Another node may have answered. Only the local state shows whether Compact has set that floor,
  // and only once it has applied the entry that did. That matters only to a watch that starts below
  // the floor. After a wait has failed, no read waits for kLocalNodePause.
  void AwaitFloor(const HistoryPage& history, StateRead read) {
    if (std::max(node_.floor(), read.oldest_start) >= history.status.floor ||
        Clock::now() < skip_floor_wait_until_) {
      return OnHistory(history, std::move(read));
    }
    const auto options = ReadOptions()
                             .Level(AtLeast(history.position()))
                             .Node(node_.id)
                             .Timeout(bound_ / 3)
                             .Cancellation(read.cancellation);
    user_->client.AsyncReadHistory(
        options, [self = shared_from_this(), history,
                  read = std::move(read)](const Result<HistoryPage>& local) mutable {
          if (!local) self->skip_floor_wait_until_ = Clock::now() + kLocalNodePause;
          self->OnHistory(history, std::move(read));
        });
  }

  void AskForPage(PageRead read) {
    const PageRequest& request = read.request;
    WatchOptions options;
    options.from = Token{.index = request.after};
    options.previous = request.previous;
    options.quiet = AlignedWait(bound_ / 6);  // each page renews fresh_at()
    options.max_age = bound_ / 2;
    options.node = Clock::now() >= avoid_local_until_ ? node_.id : 0;
    options.cancellation = request.cancellation;
    options.answer_at = request.answer_at;
    options.caller = request.caller;
    options.offset = request.offset;
    options.on_part = [on_growth = request.on_growth,
                       bytes = std::size_t{0}](const std::vector<KeyChange>& part) mutable {
      bytes += MemoryOf(part);
      if (on_growth) on_growth(bytes);
    };
    const Range range = request.range;
    user_->client.AsyncNextChanges(
        range, options,
        [self = shared_from_this(), read = std::move(read)](Result<ChangePage> page) mutable {
          self->OnPage(std::move(page), std::move(read));
        });
  }

  // Returns the error to report if `error` is a rejection that has lasted too long.
  std::optional<Error> GiveUp(const Error& error, RejectedSince& since) const {
    const bool corrupt = internal::IsCausedByCorruption(error);
    if (!corrupt && error.code != ErrorCode::kOverloaded && error.code != ErrorCode::kTooMany) {
      since.reset();
      return std::nullopt;
    }
    const Clock::time_point now = Clock::now();
    const Clock::time_point began = since.value_or(now);
    since = began;
    if (corrupt) return now - began < kMaxCorruptionWait ? std::nullopt : std::optional(error);
    const bool quota = error.cause == ErrorCause::kUserQuota;
    if (quota && permissions_.quota != 0 && error.want == permissions_.quota) {
      if (now - began < kMaxWatchQuotaWait) return std::nullopt;
      return internal::MakeError(ErrorCode::kTooMany, ErrorClass::kFinal,
                                 "other clients of user " + user_->name() + " hold its quota of " +
                                     std::to_string(permissions_.quota) + " watches");
    }
    const bool rate_limited = quota && now - std::max(began, served_at_) >= kMaxRateLimitWait;
    if (!rate_limited && now - began < kMaxOverloadWait) return std::nullopt;
    return internal::MakeError(ErrorCode::kDeadline, ErrorClass::kFinal, error.detail);
  }

  void AfterPause(std::function<void()> retry) {
    auto timer = std::make_shared<boost::asio::steady_timer>(node_.loop, kRetryPause);
    timer->async_wait(
        [timer, retry = std::move(retry)](const boost::system::error_code&) { retry(); });
  }

  void OnStateError(const Error& error, StateRead read) {
    if (IsFinal(error)) return read.done(std::unexpected(error));
    if (const auto last = GiveUp(error, read.rejected_since))
      return read.done(std::unexpected(*last));
    AfterPause([self = shared_from_this(), read = std::move(read)] { self->AskForState(read); });
  }

  void OnHistory(const HistoryPage& history, StateRead read) {
    if (!history.status.enabled || history.status.prefix != keys_->prefix()) {
      return read.done(
          std::unexpected(internal::MakeError(ErrorCode::kInvalid, ErrorClass::kFinal,
                                              "history was switched off, or has a new prefix")));
    }
    ClusterState state{.revision = history.position().index, .floor = history.status.floor};
    state.requested_floor = std::min(node_.requested_floor(), state.floor);
    if (user_->name().empty()) {  // the client connects as a member
      state.permissions.scopes = {AllKeys()};
      return read.done(std::move(state));
    }
    const std::optional<std::uint64_t> revision = AccessRevisionAt(history.position());
    if (revision && revision == permissions_revision_) {
      state.permissions = permissions_;
      return read.done(std::move(state));
    }
    const auto options = CallOptions().Cancellation(read.cancellation);
    user_->client.AsyncReadAccess(
        options, [self = shared_from_this(), state = std::move(state),
                  read = std::move(read)](const Result<Access>& access) mutable {
          if (!access) return self->OnStateError(access.error(), std::move(read));
          state.permissions = self->permissions_ = self->PermissionsOf(*access);
          self->permissions_revision_ = access->index;  // another node may have answered
          read.done(std::move(state));
        });
  }

  // The revision of the users and roles in a state that includes `position`, if this thread can
  // read such a state itself.
  std::optional<std::uint64_t> AccessRevisionAt(const Token& position) const {
    if (!reads_.TryReadHistory(*user_, ReadOptions().Level(AtLeast(position)))) return std::nullopt;
    const std::optional<gateway::ReadIdentity>& identity = user_->identity.verified;
    return identity ? std::optional(identity->access_revision) : std::nullopt;
  }

  Range AllKeys() const {
    const std::string lowest(1, '\0');
    return keys_->ToNativeRange(lowest, lowest);
  }

  Permissions PermissionsOf(const Access& access) const {
    if (!access.enforced) return {.scopes = {AllKeys()}};
    const auto user = std::ranges::find(access.users, access.asked_by, &User::name);
    if (user == access.users.end()) return {};
    Permissions permissions{.user = user->name, .quota = user->limits.watches};
    permissions.rate_limited =
        user->limits.requests_per_second != 0 || user->limits.bytes_per_second != 0;
    const Range all = AllKeys();
    const KeySet watchable = WatchableKeys(access, *user);
    for (KeySet::Span span : watchable.spans()) {
      span.first = std::max(span.first, all.first);
      if (!all.last.empty() && span.EndsAfter(all.last)) span.last = all.last;
      if (span.EndsAfter(span.first)) permissions.scopes.push_back({span.first, span.last});
    }
    return permissions;
  }

  // All members summarize the same changes, so only a node that has missed some asks the others.
  // Each inquiry takes a round trip, for which the connection's other watches wait.
  void OnCompacted(Error error, PageRead read) {
    QuietRange quiet{read.request.range, read.request.after};
    error.have = std::max(error.have, quiet.after + 2);
    if (quiet.after >= node_.summary_start()) return read.done(std::unexpected(error));
    AskOtherMembers(node_, user_, silent_, std::move(quiet),
                    [error = std::move(error), done = std::move(read.done)](std::uint64_t through) {
                      if (through == 0) return done(std::unexpected(error));
                      done(ChangePage{.next = {.index = through}});
                    });
  }

  void OnPage(Result<ChangePage> page, PageRead read) {
    const Clock::time_point now = Clock::now();
    const std::uint64_t after = read.request.after;
    if (!page && page.error().code == ErrorCode::kCompacted)
      return OnCompacted(std::move(page.error()), std::move(read));
    if (!page && IsFinal(page.error())) return read.done(std::move(page));
    const bool fresh = page && page->trouble.empty();
    if (!fresh) avoid_local_until_ = now + kLocalNodePause;
    if (page) {
      if (fresh) served_at_ = now;
      const auto age = page->age ? page->age : page->certificate.age;
      if (age) fresh_at_ = std::max(fresh_at_, now - *age);
      if (fresh || page->next.index > after) return read.done(std::move(page));
    } else if (const auto last = GiveUp(page.error(), read.rejected_since)) {
      return read.done(std::unexpected(*last));
    }
    AfterPause([self = shared_from_this(), read = std::move(read)] { self->AskForPage(read); });
  }

  const Node& node_;
  gateway::LocalReads& reads_;
  const std::shared_ptr<gateway::UserClient> user_;
  const std::shared_ptr<const KeySpace> keys_;
  const std::chrono::milliseconds bound_;
  const std::shared_ptr<SilentMembers> silent_ = std::make_shared<SilentMembers>();
  Clock::time_point fresh_at_{};
  Clock::time_point avoid_local_until_{};
  Clock::time_point skip_floor_wait_until_{};
  Clock::time_point served_at_{};  // of the last page
  Permissions permissions_;        // as of the last state
  // They were read when the users and roles had this revision.
  std::optional<std::uint64_t> permissions_revision_;
};

}  // namespace

std::shared_ptr<Source> MakeNativeSource(const Exchange& exchange,
                                         std::chrono::milliseconds bound) {
  return std::make_shared<NativeSource>(exchange, bound);
}

}  // namespace quorate::etcd_api::watch
