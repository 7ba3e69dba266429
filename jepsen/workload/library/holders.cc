// Locks, leaderships, sessions and leases. Each holds one key, whose versions show when it ended.
#include <algorithm>
#include <atomic>
#include <boost/asio/use_future.hpp>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

constexpr milliseconds kLostPollInterval{40};
// Ordinary faults outlast the short TTLs. The long one outlasts the test, so that expiry cannot
// pass for a release.
milliseconds AnyTtl(const Actor& actor) {
  return actor.Millis({1000, 1000, 1000, 2000, 600'000, 600'000});
}

// The session in which one thread acquires locks. Without one, each lock opens its own.
struct LockSession {
  Session session{};
  milliseconds ttl{0};
  std::string member_key{};         // is attached to the session, and belongs to no lock
  std::set<std::string> holders{};  // the values of all attempts, which their keys show
};

// Records what a handle says about one key, from the acquisition to the release.
class Hold {
 public:
  Hold(const Actor& actor, const char* call, std::string key, milliseconds ttl)
      : actor_(actor), entry_(actor.Begin(call)), key_(std::move(key)), ttl_(ttl) {}
  Hold(const Actor& actor, const char* call, std::string key, LockSession& shared)
      : Hold(actor, call, std::move(key), shared.session ? shared.ttl : AnyTtl(actor)) {
    if (shared.session) entry_["member"] = shared.member_key;
    shared.holders.insert(value_);
  }
  Hold(const Hold&) = delete;
  // The handle must be destroyed first.
  ~Hold() {
    notices_->released = true;
    entry_["notices"] = notices_->count.load();
    entry_["stopped_by_on_lost"] = !notices_->preceded_stop.load();
    entry_.emplace("stopped_by_release", notices_->token.stop_requested());
    if (revision_ != 0) actor_.End("hold", entry_);
  }

  const std::string& key() const { return key_; }
  const std::string& value() const { return value_; }
  milliseconds ttl() const { return ttl_; }

  std::function<void()> OnLost() const {
    return [&context = actor_.context, notices = notices_] {
      if (notices->released) context.Record("late", {{"call", "on_lost"}});
      if (notices->has_token && !notices->token.stop_requested()) notices->preceded_stop = true;
      ++notices->count;
    };
  }

  template <typename Handle>
  void OnAcquired(std::uint64_t revision, const Handle& handle) {
    revision_ = revision;
    lost_ = [&handle] { return handle.lost(); };
    notices_->token = handle.stop_token();
    notices_->has_token = true;
    entry_.update(
        {{"key", key_}, {"value", value_}, {"index", revision}, {"ttl_ms", ttl_.count()}});
  }

  // Polls lost(). If that is true, on_lost must follow, unless a renewal was just arriving.
  void KeepUpTo(milliseconds longest) {
    for (const std::int64_t end = actor_.AnyTimeWithin(longest); actor_.Before(end);) {
      const std::int64_t now = actor_.context.Now();
      const bool stopped = notices_->token.stop_requested();
      if (lost_()) {
        entry_.emplace("lost", actor_.context.Now());
        Await([this] { return notices_->count > 0 || !lost_(); });
        break;
      }
      entry_["held"] = now;
      if (stopped) entry_["stopped_early"] = true;
      std::this_thread::sleep_for(kLostPollInterval);
    }
    entry_["kept_through"] = actor_.context.Latest().index;
  }

  // Another client has ended the hold.
  void AwaitLoss() const {
    Await([this] { return notices_->count > 0 && lost_(); });
  }

  // The handle has been released, but it still exists.
  void OnReleased() {
    notices_->released = true;
    entry_["lost_after_release"] = lost_();
    entry_["stopped_by_release"] = notices_->token.stop_requested();
  }

  // Begins the entry of a write that may take effect only during the hold.
  Json BeginGuarded(const char* call, const std::string& key, const std::string& value) const {
    Json entry = actor_.BeginPut(call, key, value);
    entry["guard"] = Json::array({key_, revision_});
    entry["after_loss"] = notices_->count > 0 || notices_->released;
    return entry;
  }

  void PutIn(const Session& session) const {
    const std::string key = actor_.AnyKey();
    const std::string value = actor_.context.NewValue();
    const Json entry = BeginGuarded("Put", key, value);
    actor_.EndWrite(entry, actor_.client.Put(key, value, {.session = session}));
  }

  // Deletes or overwrites a lock's key.
  void Break() const {
    const Change overwrite = Change::Put(key_, kIntruder);
    const Transaction change{.when = {Compare::Revision(key_, Relation::kEqual, revision_)},
                             .then = {actor_.OneOf({Change::Delete(key_), overwrite})}};
    ExecuteAsRival(change);
  }

  void RemoveIntruder() const {
    ExecuteAsRival({.when = {Compare::Value(key_, Relation::kEqual, kIntruder)},
                    .then = {Change::Delete(key_)}});
  }

 private:
  static constexpr const char* kIntruder = "intruder";

  void ExecuteAsRival(const Transaction& change) const {
    Await([&] { return actor_.ClientAtOtherSite().Execute(change).has_value(); });
  }

  struct Notices {
    std::atomic<int> count = 0;
    std::atomic<bool> released = false;
    std::atomic<bool> preceded_stop = false;
    std::atomic<bool> has_token = false;  // on_lost may run before the acquisition returns
    std::stop_token token;
  };

  const Actor& actor_;
  Json entry_;
  const std::string key_;
  const milliseconds ttl_;
  const std::string value_ = actor_.context.NewValue();
  const std::shared_ptr<Notices> notices_ = std::make_shared<Notices>();
  std::uint64_t revision_ = 0;
  std::function<bool()> lost_;
};

std::string NewHeldKey(const Actor& actor) {
  return actor.context.Track(kHeld + actor.context.NewValue());
}

Json DescribeLeader(const LeaderInfo& leader) {
  return Json::array({leader.fencing_token, leader.value});
}

template <typename Handle>
Result<Handle> AwaitOrCancel(const Actor& actor, std::future<Result<Handle>> acquisition,
                             const Cancellation& cancellation) {
  if (actor.chance.Of(0.2)) {
    acquisition.wait_for(actor.Millis({0, 1, 300}));
    cancellation.Cancel();
  }
  return acquisition.get();
}

// `write` makes a guarded write. One that follows a break would itself reveal the loss.
template <typename Handle>
void UseLock(const Actor& actor, Hold& hold, const Handle& lock,
             const std::function<void()>& write) {
  hold.OnAcquired(lock.fencing_token(), lock);
  if (actor.chance.Of(0.5)) write();
  hold.KeepUpTo(actor.Millis({50, 500, 3000}));
  const bool broken = actor.chance.Of(0.3);
  if (broken) hold.Break();
  if (actor.chance.Of(0.5)) write();
  if (!broken) return;
  hold.AwaitLoss();
  hold.RemoveIntruder();
}

void HoldLock(const Actor& actor, const std::string& key, LockSession& shared) {
  Hold hold(actor, "AcquireLock", key, shared);
  const LockOptions options{.wait = actor.OneOf({actor.Millis({0, 300, 3000}), kWaitForever}),
                            .ttl = hold.ttl(),
                            .holder = hold.value(),
                            .on_lost = hold.OnLost(),
                            .cancellation = Cancellation::Make(),
                            .session = shared.session};
  auto lock =
      AwaitOrCancel(actor, actor.client.AsyncAcquireLock(key, options, boost::asio::use_future),
                    options.cancellation);
  if (!lock) return;
  const auto write = [&] { hold.PutIn(lock->session()); };
  UseLock(actor, hold, *lock, write);
  if (actor.chance.Of(0.5)) return;
  lock->Release();
  hold.OnReleased();
  write();
}

void Lead(const Actor& actor, LockSession& shared) {
  Hold hold(actor, "Campaign", kElection, shared);
  const ElectionOptions options{.wait = actor.OneOf({milliseconds(500), kWaitForever}),
                                .ttl = hold.ttl(),
                                .on_lost = hold.OnLost(),
                                .cancellation = Cancellation::Make(),
                                .session = shared.session};
  auto leader = AwaitOrCancel(
      actor, actor.client.AsyncCampaign(kElection, hold.value(), options, boost::asio::use_future),
      options.cancellation);
  if (!leader) return;
  const auto proclaim = [&] {
    const std::string value = actor.context.NewValue();
    const Json entry = hold.BeginGuarded("Proclaim", ProclaimedKey(), value);
    actor.EndWrite(entry, actor.client.Proclaim(*leader, value));
  };
  UseLock(actor, hold, *leader, proclaim);
  if (actor.chance.Of(0.5)) static_cast<void>(actor.client.Resign(*leader));
  if (actor.chance.Of(0.5)) return;
  leader->Resign();
  hold.OnReleased();
  actor.chance.Of(0.5) ? proclaim() : hold.PutIn(leader->session());
}

// Runs on a thread of its own, and returns the values of its attempts.
std::set<std::string> ContendInSession(const Actor& owner, std::uint64_t seed,
                                       const std::string& key, LockSession shared) {
  Chance chance(seed);
  const Actor actor{owner.context, chance, owner.number};
  for (int attempt = 0; attempt < 2 && !actor.context.stopping(); ++attempt) {
    key == kElection ? Lead(actor, shared) : HoldLock(actor, key, shared);
  }
  return std::move(shared.holders);
}

// The first holder often does not know of its loss yet when it writes and releases. Both
// acquisitions belong to one session, so only their fencing tokens tell them apart.
void AcquireTwice(const Actor& actor, const std::string& key, LockSession& shared) {
  const auto acquire = [&](const Hold& hold) {
    return actor.client.AcquireLock(
        key, {.holder = hold.value(), .on_lost = hold.OnLost(), .session = shared.session});
  };
  Hold former(actor, "AcquireLock", key, shared);
  auto first = acquire(former);
  if (!first) return;
  former.OnAcquired(first->fencing_token(), *first);
  former.Break();
  former.RemoveIntruder();

  Hold current(actor, "AcquireLock", key, shared);
  const auto second = acquire(current);
  if (!second) return;
  current.OnAcquired(second->fencing_token(), *second);
  if (actor.chance.Of(0.5)) former.PutIn(first->session());
  first->Release();
  former.OnReleased();
  if (actor.context.HasBug("release-ignores-token")) std::ignore = actor.client.Delete(key);
  current.KeepUpTo(milliseconds(500));
  current.PutIn(second->session());
}

// Only this session uses the locks under `own_locks`. In other queues, its keys show their holders.
bool HasCleanedUp(const Actor& actor, const LockSession& shared, const std::string& own_locks) {
  const auto held = actor.client.ScanAll(Range::Prefix(kHeld));
  return held && std::ranges::none_of(held->items, [&](const Item& item) {
           return item.attached &&
                  (item.key.starts_with(own_locks) || shared.holders.contains(item.value));
         });
}

// Changes the value from "0" to the hold's, unless the key has changed since `revision`.
bool TryUpdate(const Actor& actor, const Hold& hold, std::uint64_t revision) {
  if (actor.chance.Of(0.5)) {
    const auto replace = [&](const std::optional<std::string>& current) {
      return current == "0" ? NewValue(hold.value()) : NewValue::Abort();
    };
    return actor.client.Update(hold.key(), replace).has_value();
  }
  const Transaction increment{.when = {Compare::Revision(hold.key(), Relation::kEqual, revision)},
                              .then = {Change::Increment(hold.key(), std::stoll(hold.value()))}};
  return actor.client.Execute(increment).has_value();
}

// These two write the hold's key, and return its revision if it is attached to the session.

std::optional<std::uint64_t> Attach(const Actor& actor, const Hold& hold, const Session& session,
                                    const std::string& value) {
  const auto put = actor.client.Put(hold.key(), value, {.session = session, .attach = true});
  return put ? std::optional(put->revision) : std::nullopt;
}

std::optional<std::uint64_t> AttachAndUpdate(const Actor& actor, const Hold& hold,
                                             const Session& session) {
  const std::optional<std::uint64_t> attached = Attach(actor, hold, session, "0");
  if (!attached) return std::nullopt;
  Json entry = actor.Begin("An update");
  Await([&] { return TryUpdate(actor, hold, *attached); });
  Result<MultiGetReply> got;
  Await([&] { return (got = actor.client.MultiGet({hold.key()})).has_value(); });
  if (got->items.empty()) return std::nullopt;
  const Item& item = got->items.front();
  entry.update({{"key", item.key}, {"index", item.revision}, {"attached", item.attached}});
  actor.End("kept", std::move(entry));
  if (item.attached) return item.revision;
  Await([&] { return actor.client.Delete(hold.key()).has_value(); });
  return std::nullopt;
}

}  // namespace

void HoldContendedLock(const Actor& actor) {
  LockSession none;
  HoldLock(actor, kLock, none);
}

void HoldFreeLock(const Actor& actor) {
  LockSession none;
  HoldLock(actor, NewHeldKey(actor), none);
}

void HoldLeadership(const Actor& actor) {
  LockSession none;
  Lead(actor, none);
}

void HoldSession(const Actor& actor) {
  Hold hold(actor, "OpenSession", NewHeldKey(actor), AnyTtl(actor));
  const auto session = actor.client.OpenSession({.ttl = hold.ttl(), .on_lost = hold.OnLost()});
  if (!session) return;
  const std::optional<std::uint64_t> revision = actor.chance.Of(0.5)
                                                    ? Attach(actor, hold, *session, hold.value())
                                                    : AttachAndUpdate(actor, hold, *session);
  if (!revision) return;
  hold.OnAcquired(*revision, *session);
  const milliseconds between_writes = actor.Millis({1500, 6000});
  do {
    hold.KeepUpTo(between_writes);
    hold.PutIn(*session);
  } while (!session->lost() && actor.chance.Of(0.7));
}

// Three threads contend for one lock in the session, while a fourth acquires another one twice.
void HoldSharedSession(const Actor& actor) {
  Hold member(actor, "OpenSession", NewHeldKey(actor),
              actor.Millis({1000, 2000, 600'000, 600'000}));
  const auto session = actor.client.OpenSession({.ttl = member.ttl(), .on_lost = member.OnLost()});
  if (!session) return;
  const std::optional<std::uint64_t> revision = Attach(actor, member, *session, member.value());
  if (!revision) return;
  member.OnAcquired(*revision, *session);

  LockSession shared{.session = *session, .ttl = member.ttl(), .member_key = member.key()};
  const std::string own_locks = member.key() + '/';
  const std::string own_lock = own_locks + "contended";
  const std::string contended =
      actor.context.Track(actor.OneOf<std::string>({own_lock, own_lock, kLock, kElection}));
  std::vector<std::future<std::set<std::string>>> contenders(3);
  for (auto& contender : contenders) {
    contender = std::async(std::launch::async, ContendInSession, std::cref(actor),
                           actor.chance.Below(1U << 30), contended, shared);
  }
  AcquireTwice(actor, actor.context.Track(own_locks + "twice"), shared);
  for (auto& contender : contenders) shared.holders.merge(contender.get());
  if (actor.context.HasBug("waiter-key-stays")) {
    const std::string waiter = own_lock + '\0' + "lock/waiter/0000000000000001";
    std::ignore = actor.client.Put(waiter, "", {.session = *session, .attach = true});
  }

  member.KeepUpTo(milliseconds(1000));  // An attempt with an unknown outcome may arrive late.
  Await([&] { return session->lost() || HasCleanedUp(actor, shared, own_locks); });
  member.KeepUpTo(milliseconds(200));
}

// Update() must keep the lease, or the key stays forever.
void HoldLease(const Actor& actor) {
  Hold hold(actor, "KeepLeaseAlive", NewHeldKey(actor), actor.Millis({1000, 1000, 2000}));
  const auto lease = actor.client.GrantLease(hold.ttl());
  if (!lease || !actor.client.Put(hold.key(), "new", {.lease = lease->id})) return;
  const auto put = actor.client.Update(hold.key(), [&](const std::optional<std::string>& current) {
    return current ? NewValue(hold.value()) : NewValue::Abort();
  });
  if (!put || !put->changed) return;
  const auto on_lost = [notify = hold.OnLost()](const Error& /*reason*/) { notify(); };
  const auto keeper =
      actor.client.KeepLeaseAlive(lease->id, {.on_lost = on_lost, .timeout = actor.AnyTimeout()});
  if (!keeper) return;
  hold.OnAcquired(put->revision, *keeper);
  hold.KeepUpTo(milliseconds(10'000));
  if (actor.chance.Of(0.4) && actor.ClientAtOtherSite().RevokeLease(lease->id)) hold.AwaitLoss();
}

void ObserveLeaders(const Actor& actor) {
  Json entry = actor.Begin("Observe");
  std::mutex mutex;
  std::optional<LeaderInfo> last;
  const auto each = [&](const LeaderInfo& leader) {
    const std::lock_guard guard(mutex);
    entry["leaders"].push_back(DescribeLeader(leader));
    last = leader;
    return true;
  };
  const WatchOptions options{.cancellation = Cancellation::Make(),
                             .max_age = actor.Millis({300, 3000})};
  const auto ended = actor.client.AsyncObserve(kElection, each, options, boost::asio::use_future);
  const std::int64_t end = actor.AnyTimeWithin(milliseconds(8000));
  Await([&] {
    if (actor.Before(end)) return false;
    const auto current = actor.client.Leader(kElection);
    const std::lock_guard guard(mutex);
    return current && last == *current;
  });
  options.cancellation.Cancel();
  ended.wait();
  actor.End("leaders", std::move(entry));
}

}  // namespace quorate::library
