// Every public duration, with the largest values, zero and negative values.
#include <unistd.h>

#include <optional>
#include <thread>

#include "quorate/testing.h"
#include "tests/process/host.h"

namespace quorate::host {
namespace {

using Time = std::chrono::milliseconds;

// The start of the outcome for each kind of value.
struct Rule {
  const char* huge;
  const char* zero;
  const char* negative;
};

constexpr Rule kClamped{"ok", "ok", "ok"};
constexpr Rule kTimeout{"ok", "ok", "DEADLINE"};
constexpr Rule kDefaultTimeout{"ok", "DEADLINE", "DEADLINE"};
constexpr Rule kStepTimeout{"ok", "ok", "INVALID"};
constexpr Rule kOptional{"INVALID", "ok", "INVALID"};
constexpr Rule kRequired{"INVALID", "INVALID", "INVALID"};

void Check(const char* name, const Rule& rule, const std::function<std::string(Time)>& call) {
  constexpr Time kWrapsToTenSeconds{(1LL << 61) + 10'000};  // when converted to microseconds
  constexpr Time kBeyondClocks = std::chrono::years(300);
  for (const Time time :
       {kWaitForever, kWrapsToTenSeconds, kBeyondClocks, 0ms, -1ms, Time::min()}) {
    const char* const nonzero = time > 0ms ? rule.huge : rule.negative;
    const std::string outcome = call(time);
    Expect(outcome.starts_with(time == 0ms ? rule.zero : nonzero),
           std::string(name) + " of " + std::to_string(time.count()) + " ms: " + outcome);
  }
}

std::string NewKey() {
  static int count = 0;
  return "durations/" + std::to_string(::getpid()) + "/" + std::to_string(++count);
}

std::string Overwrite(const std::optional<std::string>& /*old*/) {
  return "value";
}

Result<ChangePage> WatchWrite(Client& client, WatchOptions options) {
  options.From(client.Get("key").value().position());
  Expect(client.Put("key", "value").has_value(), "a write");
  return client.NextChanges(Range::All(), options);
}

void CheckTimeouts() {
  Client client(Settings());
  Check("Options::timeout", kDefaultTimeout,
        [&](Time time) { return Outcome(Client(Settings().Timeout(time)).Get("key")); });
  Check("CallOptions::timeout", kTimeout,
        [&](Time time) { return Outcome(client.ListMembers({.timeout = time})); });
  Check("ReadOptions::timeout", kTimeout,
        [&](Time time) { return Outcome(client.Get("key", {.timeout = time})); });
  Check("ScanOptions::timeout", kTimeout,
        [&](Time time) { return Outcome(client.ScanAll(Range::All(), {.timeout = time})); });
  Check("WriteOptions::timeout", kTimeout,
        [&](Time time) { return Outcome(client.Put("key", "", {.timeout = time})); });
  Check("UpdateOptions::timeout", kTimeout,
        [&](Time time) { return Outcome(client.Update("key", Overwrite, {.timeout = time})); });
  Check("TransactOptions::timeout", kTimeout, [&](Time time) {
    return Outcome(client.Transact([](Txn& txn) { txn.Put("key", ""); }, {.timeout = time}));
  });
  Check("LeaseKeeperOptions::timeout", kTimeout, [&](Time time) {
    return Outcome(client.KeepLeaseAlive(client.GrantLease(1h).value().id, {.timeout = time}));
  });
  Check("Rung::within", kStepTimeout,
        [&](Time time) { return Outcome(client.Get("key", {.sla = {{kStrong, time}}})); });
}

void CheckWaits() {
  Client client(Settings());
  Check("Options::dial_timeout", kClamped,
        [&](Time time) { return Outcome(Client(Settings().DialTimeout(time)).Get("key")); });
  Check("LockOptions::wait", kClamped,
        [&](Time time) { return Outcome(client.AcquireLock(NewKey(), {.wait = time})); });
  Check("ElectionOptions::wait", kClamped,
        [&](Time time) { return Outcome(client.Campaign(NewKey(), "", {.wait = time})); });
  Check("WatchOptions::quiet", kClamped,
        [&](Time time) { return Outcome(WatchWrite(client, {.quiet = time})); });
  Check("WatchOptions::max_age", kClamped,
        [&](Time time) { return Outcome(WatchWrite(client, {.max_age = time})); });
}

void CheckKeyTtls() {
  Client client(Settings());
  Check("WriteOptions::ttl", kOptional,
        [&](Time time) { return Outcome(client.Put("key", "", {.ttl = time})); });
  Check("Touch", kOptional, [&](Time time) { return Outcome(client.Touch("key", time)); });
  Check("Change::ttl", kOptional,
        [&](Time time) { return Outcome(client.Execute({.then = {Change::Touch("key", time)}})); });
  Check("RangePut::ttl", kOptional, [&](Time time) {
    return Outcome(client.ExecuteRange({.then = {RangePut{.key = "key", .ttl = time}}}));
  });
  Check("UpdateOptions::ttl", kOptional,
        [&](Time time) { return Outcome(client.Update("key", Overwrite, {.ttl = time})); });
  Check("TxnPutOptions::ttl", kOptional, [&](Time time) {
    return Outcome(client.Transact([&](Txn& txn) { txn.Put("key", "", {.ttl = time}); }));
  });
}

void CheckHandleTtls() {
  Client client(Settings());
  Check("SessionOptions::ttl", kRequired,
        [&](Time time) { return Outcome(client.OpenSession({.ttl = time})); });
  Check("LockOptions::ttl", kRequired,
        [&](Time time) { return Outcome(client.AcquireLock(NewKey(), {.ttl = time})); });
  Check("ElectionOptions::ttl", kRequired,
        [&](Time time) { return Outcome(client.Campaign(NewKey(), "", {.ttl = time})); });
  Check("GrantLease", kRequired, [&](Time time) { return Outcome(client.GrantLease(time)); });
}

void CheckAges() {
  Client client(Settings());
  Check("StaleBy", kOptional,
        [&](Time time) { return Outcome(client.Get("key", {.level = StaleBy(time)})); });
  Check("Level::max_age", kOptional, [&](Time time) {
    return Outcome(client.Get("key", {.level = {std::chrono::microseconds(time.count())}}));
  });
  Check("HistoryOptions::retention", kOptional,
        [&](Time time) { return Outcome(client.EnableHistory({.retention = time})); });
  Check("ExpectBackups", kOptional, [&](Time time) {
    return Outcome(client.ExpectBackups(std::chrono::seconds(time.count())));
  });
  Check("GlobalChange::wait", kOptional, [&](Time time) {
    return Outcome(client.ChangeGlobal({.wait = std::chrono::microseconds(time.count())}));
  });
}

void CheckMirror() {
  Client client(Settings());
  Check("Mirror::Wait and MirrorOptions", kClamped, [&](Time time) {
    const Mirror mirror = client.Mirror(Range::All(), {.quiet = time, .max_age = time});
    if (!mirror.Wait(time) && time > 0ms) return "ended early";
    const std::string key = NewKey();
    Expect(mirror.Wait(kWaitForever) && client.Put(key, ""), "a write after the load");
    while (!mirror.Read(key, kWaitForever).value()) std::this_thread::sleep_for(1ms);
    return "ok";
  });
}

void CheckTestCluster() {
  testing::Cluster cluster({.nodes = 3, .timeout = kWaitForever});
  const std::uint64_t follower = cluster.Leader() % 3 + 1;
  Check("Cluster::Lag", {"behind", "ok", "ok"}, [&](Time time) {
    cluster.Lag(follower, time);
    const std::string key = NewKey();
    Expect(cluster.client().Put(key, "").has_value(), "a write");
    const ReadOptions read{
        .level = kEventual, .timeout = time > 0ms ? 100ms : 60'000ms, .node = follower};
    return cluster.client().Get(key, read) ? "ok" : "behind";
  });
}

}  // namespace

Scenarios DurationScenarios() {
  return {{"durations/timeouts", CheckTimeouts},  {"durations/waits", CheckWaits},
          {"durations/key-ttls", CheckKeyTtls},   {"durations/handle-ttls", CheckHandleTtls},
          {"durations/ages", CheckAges},          {"durations/mirror", CheckMirror},
          {"durations/testing", CheckTestCluster}};
}

}  // namespace quorate::host
