// A free lock must reach its waiter, whatever the outcomes of the waiter's own calls.
//
// Two sites pass a private lock back and forth. Neither a TTL nor a deadline ends a wait, so a lock
// that stays with a forgotten acquisition leaves this role stuck.
#include <boost/asio/use_future.hpp>
#include <future>
#include <string>
#include <tuple>
#include <utility>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

constexpr milliseconds kEndlessTtl{600'000};
// The late replies of `shaky-clients` exceed this, so an acquisition commits without a reply.
constexpr milliseconds kWaiterTimeout{300};
constexpr milliseconds kLongestTurn{1200};

Lock AcquireAsRival(const Actor& actor, const std::string& key) {
  Result<Lock> lock;
  Await([&] {
    lock = actor.ClientAtOtherSite().AcquireLock(key, {.wait = kWaitForever, .ttl = kEndlessTtl});
    return lock.has_value();
  });
  return *std::move(lock);
}

// The injected bug. If the waiter's acquisition has committed without a reply, the key is detached
// from its session. The lock then stays with that acquisition, as if the library had forgotten it.
void KeepUnansweredAcquisition(const Actor& actor, const std::string& key,
                               const std::string& holder, std::future<Result<Lock>>& waiter) {
  Client& rival = actor.ClientAtOtherSite();
  while (waiter.wait_for(kWaiterTimeout) != std::future_status::ready) {
    const auto lock = rival.Get(key);
    if (!lock || lock->value != holder) continue;
    if (waiter.wait_for(kWaiterTimeout) == std::future_status::ready) return;
    std::ignore = rival.Execute({.when = {Compare::Revision(key, Relation::kEqual, lock->revision)},
                                 .then = {Change::Put(key, holder)}});
  }
}

// The waiter may fail, but must then leave the lock free.
void HandOver(const Actor& actor, const std::string& key, Lock held, Client& client,
              const Session& session) {
  const LockOptions options{.wait = kWaitForever,
                            .ttl = kEndlessTtl,
                            .holder = actor.context.NewValue(),
                            .session = session};
  auto waiter = client.AsyncAcquireLock(key, options, boost::asio::use_future);
  actor.PauseUpTo(kLongestTurn);
  held.Release();
  if (actor.context.HasBug("waits-for-itself")) {
    KeepUnansweredAcquisition(actor, key, options.holder, waiter);
  }
  std::ignore = waiter.get();
}

void HandOverRepeatedly(const Actor& actor, bool shares_session) {
  Options options = actor.context.OptionsOf(actor.number);
  options.timeout = kWaiterTimeout;
  Client client(options);
  Session session;  // It stays open, because closing it would free the lock.
  if (shares_session) {
    Await([&] {
      session = client.OpenSession({.ttl = kEndlessTtl}).value_or(Session());
      return static_cast<bool>(session);
    });
  }
  const std::string key = kHandovers + actor.context.NewValue();
  Lock held = AcquireAsRival(actor, key);
  while (!actor.context.stopping()) {
    HandOver(actor, key, std::move(held), client, session);
    held = AcquireAsRival(actor, key);
  }
}

}  // namespace

void AwaitHandovers(const Actor& actor) {
  HandOverRepeatedly(actor, /*shares_session=*/false);
}

void AwaitHandoversInSession(const Actor& actor) {
  HandOverRepeatedly(actor, /*shares_session=*/true);
}

}  // namespace quorate::library
