// Handles that hold no lock, and handles that end inside a blocking call.
#include <atomic>
#include <future>
#include <thread>
#include <utility>

#include "tests/process/host.h"

namespace quorate::host {
namespace {

void ExpectWritesFail(Client& client, const Session& session) {
  const auto fails = [](const char* name, const auto& result) {
    Expect(!result && result.error().code == ErrorCode::kSessionExpired &&
               result.error().because == ErrorCode::kLockLost && !result.error().maybe_applied(),
           std::string(name) + " reports the lost lock: " + Outcome(result));
  };
  const WriteOptions o{.session = session};
  const Change put = Change::Put("fenced", "1");
  const auto replace = [](const auto& /*old*/) { return "1"; };
  fails("Put", client.Put("fenced", "1", o));
  fails("attach", client.Put("fenced", "1", WriteOptions(o).Attach()));
  fails("Delete", client.Delete("fenced", o));
  fails("CompareAndSet", client.CompareAndSet("fenced", Absent{}, "1", o));
  fails("Increment", client.Increment("fenced", 1, o));
  fails("Append", client.Append("fenced", "1", o));
  fails("Touch", client.Touch("fenced", 1h, o));
  fails("Execute", client.Execute({.then = {put}}, o));
  fails("ExecuteRange", client.ExecuteRange(RangeTransaction().Then(put), o));
  fails("DeleteRange", client.DeleteRange(Range::Prefix("fenced"), 1, o));
  fails("DeleteAll", client.DeleteAll(Range::Prefix("fenced"), o));
  fails("GrantLease", client.GrantLease(1h, o));
  fails("RenewLease", client.RenewLease(1, o));
  fails("RevokeLease", client.RevokeLease(1, o));
  fails("Update", client.Update("fenced", replace, {.session = session}));
  fails("Transact",
        client.Transact([](Txn& txn) { txn.Put("fenced", "1"); }, {.session = session}));
}

template <typename Handle>
void ExpectNoLock(Client& client, const Handle& handle) {
  Expect(!handle && !handle.session(), "the handle and its session convert to false");
  Expect(handle.lost() && handle.session().lost(), "the handle and its session are lost");
  ExpectWritesFail(client, handle.session());
}

void HandlesWithoutLock() {
  Client client(Settings());
  const std::function<void(Lock&)> endings[] = {
      &Lock::Release, &Lock::StopAndWait, [](Lock& lock) { lock = {}; },
      [](Lock& lock) { const Lock other(std::move(lock)); },
      [](Lock& lock) { Lock() = std::move(lock); }};
  const auto on_lost = [] { Expect(false, "a release does not run on_lost"); };
  Lock lock;
  const Session& session = lock.session();
  ExpectNoLock(client, lock);
  for (const auto& end : endings) {
    lock = client.AcquireLock("released", {.wait = 1min, .ttl = 1h, .on_lost = on_lost}).value();
    Expect(!lock.lost() && client.Put("key", "", {.session = session}), "a holder writes");
    end(lock);
    ExpectNoLock(client, lock);
  }
  ElectedLeader leader = client.Campaign("resigned", "a").value();
  leader.Resign();
  ExpectNoLock(client, leader);
  for (const Compare& held : {Lock().Held(), lock.Held()}) {
    static_cast<void>(client.Execute({.when = {held}, .then = {Change::Put("fenced", "1")}}));
    static_cast<void>(
        client.ExecuteRange(RangeTransaction().When(held).Then(Change::Put("fenced", "1"))));
  }
  Expect(!client.Get("fenced").value().found, "nothing was written");
}

void SessionCopyKeepsLock() {
  Client client(Settings());
  Lock lock = client.AcquireLock("copied", {.ttl = 1h}).value();
  Session copy = lock.session();
  lock.Release();
  ExpectNoLock(client, lock);
  Expect(!copy.lost() && client.Put("key", "", {.session = copy}), "the copy writes");
  Expect(!client.AcquireLock("copied", {.wait = 0s}), "the lock is still taken");
  copy = {};
  Expect(!copy.lost() && client.Put("key", "", {.session = copy}), "Session{} means none");
}

void WaitInsideBlockingCalls() {
  Client client(Settings());
  const Range range = Range::Prefix("blocking");
  const Token from = client.Put("blocking", "1").value().token;
  client.Put("blocking", "2").value();
  const auto body = [&](const auto& /*any*/) {
    std::promise<void> began;
    std::atomic<bool> ended = false;
    const auto on_change = [&](const auto& /*changes*/) {
      if (ended) return;
      began.set_value();
      std::this_thread::sleep_for(100ms);
      ended = true;
    };
    std::future<void> running = began.get_future();
    Mirror mirror = client.Mirror(range, {.on_change = on_change});
    running.wait();
    mirror.StopAndWait();
    Expect(ended, "StopAndWait() waits for the callback");
    return false;
  };
  client.Watch(range, body, {.from = from}).value();
  client.ForEach(range, body).value();
  Election(client, "blocking").Observe(body).value();
  client.Transact([&](Txn& txn) { body(txn); }).value();
  client
      .Update("blocking",
              [&](const auto& old) {
                body(old);
                return std::nullopt;
              })
      .value();
}

}  // namespace

Scenarios HandleScenarios() {
  return {{"handles/no-lock", HandlesWithoutLock},
          {"handles/copy", SessionCopyKeepsLock},
          {"handles/blocking", WaitInsideBlockingCalls}};
}

}  // namespace quorate::host
