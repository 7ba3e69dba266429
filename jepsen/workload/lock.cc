// The library's fair lock, and a resource behind it. Some clients take the lock's key without
// queueing, and some delete it while it is held.
//
// Some holders stop for longer than their session lives, and then go on as if nothing had happened:
// by then somebody else has the lock. The fenced resource remembers the largest token that it has
// seen and refuses smaller ones. The unfenced one does not, which must show.
#include <cstdio>

#include "jepsen/workload/holders.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kLocks = 3;

std::string LockKey(const Worker& worker, std::uint64_t number) {
  return worker.Key("lock/L" + std::to_string(number));
}

// Texts compare as their numbers do.
std::string Padded(std::uint64_t token) {
  char text[24];
  std::snprintf(text, sizeof text, "%020llu", static_cast<unsigned long long>(token));
  return text;
}

// The fencing token, or 0.
awaitable<std::uint64_t> AcquireIfFree(Worker& worker, std::string lock) {
  const Session session = co_await worker.OpenSession(kShortestTtl);
  if (!session) {
    co_await worker.Sleep(50ms);
    co_return 0;
  }
  Operation operation = worker.Begin("acquire", lock);
  if (worker.run().settings.bug == Bug::kBarging) RecordDeadline(operation);
  WriteOptions options;
  options.timeout = worker.run().settings.timeout;
  options.session = session;
  options.attach = true;
  worker.NameCommand(operation, session);
  const Expectation expect = Absent{};
  const auto reply =
      co_await worker.client().AsyncCompareAndSet(lock, expect, "held", options, use_awaitable);
  if (!reply) {
    const bool unknown = reply.error().maybe_applied();
    worker.Fail(std::move(operation), reply.error());
    if (unknown) co_await worker.Forget();  // it may be ours, for as long as the session lives
    co_return 0;
  }
  operation["result"] = reply->revision;
  worker.Succeed(std::move(operation), *reply);
  co_return reply->revision;
}

awaitable<void> Use(Worker& worker, std::string lock, std::uint64_t token, bool fenced) {
  Operation operation = worker.Begin("use", lock);
  operation["value"] = token;
  const std::string resource = worker.Key("resource/" + lock);
  Transaction transaction;
  if (fenced) {
    transaction.When(Compare::Value(resource, Relation::kGreater, Padded(token)))
        .Then(Change::Get(resource))
        .Otherwise(Change::Put(resource, Padded(token)));
  } else {
    transaction.Then(Change::Put(resource, Padded(token)));
  }
  WriteOptions options;
  options.timeout = worker.run().settings.timeout;
  const auto reply = co_await worker.client().AsyncExecute(transaction, options, use_awaitable);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  if (fenced && reply->succeeded) {
    co_return worker.Refuse(std::move(operation), "FENCED", "the resource saw a newer token");
  }
  worker.Succeed(std::move(operation), reply->write);
}

// The result holds nothing if the acquisition failed.
awaitable<Lock> AcquireInTurn(Worker& worker, std::string lock, std::chrono::milliseconds ttl) {
  Operation operation = worker.Begin("acquire", lock);
  LockOptions options;
  options.wait = kQueueWait;
  options.ttl = ttl;
  options.on_wait = RecordQueueing(worker, operation);
  auto acquired = co_await worker.client().AsyncAcquireLock(lock, options, use_awaitable);
  worker.ObserveCalls({});
  if (!acquired) {
    worker.Fail(std::move(operation), acquired.error());
    co_return Lock();
  }
  RecordToken(worker, std::move(operation), acquired->fencing_token());
  co_return *std::move(acquired);
}

// Returns whether the lock was still held, and `last` was executed.
awaitable<bool> Release(Worker& worker, Hold hold, Change last) {
  Operation operation = worker.Begin("release", hold.key);
  const bool held = co_await ConfirmHold(worker, hold, last, operation);
  if (held) worker.Succeed(std::move(operation));
  co_return held;
}

class LockWorkload : public Workload {
 public:
  explicit LockWorkload(bool fenced) : fenced_(fenced) {}

  bool SharesClients() const override { return false; }

  awaitable<void> Next(Worker& worker) override {
    const std::string lock = LockKey(worker, worker.chance().Below(kLocks));
    co_await worker.Read(lock, Form::kText, kStrong);
    const double choice = worker.chance().Uniform();
    if (choice < 0.05) {
      co_await DeleteHoldersKey(worker, lock);
    } else if (choice < 0.25) {
      co_await HoldWithoutQueue(worker, lock);
    } else {
      co_await HoldInTurn(worker, lock);
    }
  }

  awaitable<void> Conclude(Worker& worker) override {
    for (std::uint64_t number = 0; number < kLocks; ++number) {
      co_await worker.Read(LockKey(worker, number), Form::kText, kStrong);
    }
  }

 private:
  awaitable<void> HoldInTurn(Worker& worker, std::string key) const {
    const bool stalls = worker.chance().Of(0.05);
    const std::chrono::milliseconds ttl = stalls ? kShortestTtl : kHolderTtl;
    const Lock lock = co_await AcquireInTurn(worker, key, ttl);  // released by its destructor
    if (!lock) co_return;
    const Hold hold{key, lock.fencing_token(), lock.Held(), lock.session()};
    co_await Use(worker, key, hold.token, fenced_);
    co_await WorkAsHolder(worker, hold);
    if (stalls && !worker.run().stopping) {
      co_await Stall(worker);
      co_return co_await Use(worker, key, hold.token, fenced_);
    }
    const Change nothing = Change::Get(key);
    co_await Release(worker, hold, nothing);
  }

  awaitable<void> HoldWithoutQueue(Worker& worker, std::string key) const {
    const std::uint64_t token = co_await AcquireIfFree(worker, key);
    if (token == 0) co_return;
    const Hold hold{key, token, Compare::Revision(key, Relation::kEqual, token)};
    co_await Use(worker, key, token, fenced_);
    co_await WorkAsHolder(worker, hold);
    const Change unlock = Change::Delete(key);
    const bool released = co_await Release(worker, hold, unlock);
    if (!released) co_await worker.Forget();  // it may be ours still, for as long as the session lives
  }

  const bool fenced_;
};

}  // namespace

std::unique_ptr<Workload> MakeLock(const std::string& /*prefix*/) {
  return std::make_unique<LockWorkload>(true);
}
std::unique_ptr<Workload> MakeUnfencedLock(const std::string& /*prefix*/) {
  return std::make_unique<LockWorkload>(false);
}

}  // namespace quorate::workload
