// The lifetime rule of the C++ reference, for each callback and each way to end it.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/use_future.hpp>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/call/client_callbacks.h"
#include "quorate/testing.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_lifetime_test {
namespace {

using namespace std::chrono_literals;

// Enough for the handlers that are already on their way.
constexpr auto kSettleTime = 50ms;

// An application with one callback, which runs `body` the first time.
struct Program {
  explicit Program(testing::Cluster& cluster)
      : other(cluster.client()), options(cluster.client_options()) {}
  ~Program() {
    client.reset();
    StopLoop();
    loop.restart();
    loop.run_for(kSettleTime);
    EXPECT_EQ(outstanding, 0) << "a completion is missing";
  }

  void RunLoop() {
    const auto work = boost::asio::make_work_guard(loop);
    while (!loop.stopped()) {
      try {
        loop.run();
      } catch (const std::range_error&) {
        // The body's exception ends only this run().
      }
    }
  }
  void StopLoop() {
    loop.stop();
    threads.clear();
  }
  void Call() {
    if (++calls == 1 && body) body();
    returned = true;
  }
  // It is move-only, which every callback may be.
  template <typename Returned = bool>
  auto Callback(Returned result = true) {
    return
        [this, result, owned = std::make_unique<int>()](const auto&...) { return Call(), result; };
  }
  auto Completion() {
    ++outstanding;
    return [this](const auto& /*result*/) { --outstanding; };
  }
  Range range() const { return Range::Prefix(key); }

  static inline int count = 0;
  const std::string key = "k" + std::to_string(++count) + "/";
  Client& other;
  Options options;
  std::function<void()> body;
  std::atomic<int> calls = 0;
  std::atomic<bool> returned = false;
  std::atomic<int> outstanding = 0;
  boost::asio::io_context loop;
  std::vector<std::jthread> threads;
  std::unique_ptr<Client> client;
  std::optional<Mirror> mirror;
  LeaseKeeper keeper;
  Session session;
  Lock lock;
  ElectedLeader leader;
};

using Action = void (*)(Program&);

struct Subscription {
  const char* name;
  Action configure = nullptr;  // before the client exists
  Action subscribe = nullptr;
  Action trigger = nullptr;  // makes the callback run soon, without waiting for the client
  Action destroy = nullptr;  // these three are null if the client is the only handle
  Action stop = nullptr;
  Action stop_and_wait = nullptr;
  bool ends_on_close = true;
};

void PutKey(Program& p) {
  p.other.Put(p.key, "v").value();
}
void DeleteKey(Program& p) {
  p.other.Delete(p.key).value();
}
void StartGet(Program& p) {
  p.client->AsyncGet(p.key, p.Completion());
}
void TakeLock(Program& p) {
  p.lock = p.other.AcquireLock(p.key).value();
}
void OpenMirror(Program& p) {
  const auto on_change = [&p](const std::vector<KeyChange>& changes) {
    if (!changes.empty()) p.Call();
  };
  p.mirror = p.client->Mirror(p.range(), {.on_change = on_change});
  EXPECT_TRUE(p.mirror->Wait(kWaitForever));
}
void KeepLease(Program& p) {
  const std::uint64_t id = p.other.GrantLease(2s).value().id;
  p.keeper = p.client->KeepLeaseAlive(id, {.on_lost = p.Callback()}).value();
}
void OpenSession(Program& p) {
  p.session = p.client->OpenSession({.on_lost = p.Callback()}).value();
}
void AcquireLock(Program& p) {
  p.lock = p.client->AcquireLock(p.key, {.on_lost = p.Callback()}).value();
}
void Campaign(Program& p) {
  p.leader = p.client->Campaign(p.key, "v", {.on_lost = p.Callback()}).value();
}
// Each of these calls holds the session, and finds that it has ended.
void WriteInRevokedSession(Program& p) {
  const Session& session = p.session;
  p.other.RevokeSessions({.ids = {session.id()}}).value();
  const auto update = [](const std::optional<std::string>&) { return "v"; };
  const auto transact = [](Txn& txn) { txn.Put("k", "v"); };
  p.client->AsyncUpdate(p.key, update, {.session = session}, p.Completion());
  p.client->AsyncTransact(transact, {.session = session}, p.Completion());
  p.client->AsyncDeleteAll(p.range(), {.session = session}, p.Completion());
  p.client->AsyncDeleteAllInSteps(p.range(), {.session = session}, p.Completion());
  p.client->AsyncPut(p.key, "v", {.session = session}, p.Completion());
}
// A value and its predecessor do not fit into one page.
void WatchLargeWrite(Program& p) {
  const std::string value(1 << 20, 'v');
  const Token from = p.other.Put(p.key, value).value().token;
  p.other.Put(p.key, value).value();
  p.client->AsyncNextChanges(p.range(), {.from = from, .previous = true, .on_part = p.Callback()},
                             p.Completion());
}
void UseDeadAddress(Program& p) {
  p.options.endpoints = {testing::DeadAddress()};
}
void ObserveLog(Program& p) {
  p.options.observer.on_call = [](const CallEvent&) { throw std::range_error("for the log"); };
  p.options.observer.on_log = p.Callback();
}
void ObserveSpans(Program& p) {
  p.options.traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  p.options.observer.on_span = p.Callback();
}
constexpr auto kContinue = [](const auto&) { return true; };

constexpr Subscription OfOptions(const char* name, Action configure) {
  return {.name = name, .configure = configure, .trigger = StartGet, .ends_on_close = false};
}

constexpr Subscription kSubscriptions[] = {
    {.name = "Mirror",
     .subscribe = OpenMirror,
     .trigger = PutKey,
     .destroy = [](Program& p) { p.mirror.reset(); },
     .stop_and_wait = [](Program& p) { p.mirror->StopAndWait(); }},
    {.name = "LeaseKeeper",
     .subscribe = KeepLease,
     .trigger = [](Program& p) { p.other.RevokeLease(p.keeper.id()).value(); },
     .destroy = [](Program& p) { p.keeper = {}; },
     .stop = [](Program& p) { p.keeper.Stop(); },
     .stop_and_wait = [](Program& p) { p.keeper.StopAndWait(); }},
    {.name = "Session",
     .subscribe = OpenSession,
     .trigger = WriteInRevokedSession,
     .destroy = [](Program& p) { p.session = {}; },
     .stop_and_wait = [](Program& p) { p.session.StopAndWait(); }},
    {.name = "Lock",
     .subscribe = AcquireLock,
     .trigger = DeleteKey,
     .destroy = [](Program& p) { p.lock = {}; },
     .stop = [](Program& p) { p.lock.Release(); },
     .stop_and_wait = [](Program& p) { p.lock.StopAndWait(); }},
    {.name = "ElectedLeader",
     .subscribe = Campaign,
     .trigger = DeleteKey,
     .destroy = [](Program& p) { p.leader = {}; },
     .stop = [](Program& p) { p.leader.Resign(); },
     .stop_and_wait = [](Program& p) { p.leader.StopAndWait(); }},
    {.name = "Watch",
     .trigger = [](Program& p) { p.client->AsyncWatch(p.range(), p.Callback(), p.Completion()); }},
    {.name = "WatchPart", .trigger = WatchLargeWrite},
    {.name = "WatchTrouble",
     .configure = UseDeadAddress,
     .trigger =
         [](Program& p) {
           p.client->AsyncWatch({}, kContinue, {.on_trouble = p.Callback()}, p.Completion());
         }},
    {.name = "Observe",
     .trigger = [](Program& p) { p.client->AsyncObserve(p.key, p.Callback(), p.Completion()); }},
    {.name = "ObserveTrouble",
     .configure = UseDeadAddress,
     .trigger =
         [](Program& p) {
           p.client->AsyncObserve(p.key, kContinue, {.on_trouble = p.Callback()}, p.Completion());
         }},
    {.name = "LockWait",
     .subscribe = TakeLock,
     .trigger =
         [](Program& p) {
           p.client->AsyncAcquireLock(p.key, {.on_wait = p.Callback()}, p.Completion());
         }},
    {.name = "CampaignWait",
     .subscribe = TakeLock,
     .trigger =
         [](Program& p) {
           p.client->AsyncCampaign(p.key, "v", {.on_wait = p.Callback()}, p.Completion());
         }},
    {.name = "ForEach",
     .subscribe = PutKey,
     .trigger =
         [](Program& p) { p.client->AsyncForEach(p.range(), p.Callback(), p.Completion()); }},
    {.name = "Update",
     .trigger = [](Program& p) { p.client->AsyncUpdate(p.key, p.Callback("v"), p.Completion()); }},
    {.name = "Transact",
     .trigger =
         [](Program& p) { p.client->AsyncTransact([&p](Txn&) { p.Call(); }, p.Completion()); }},
    OfOptions("OnCall", [](Program& p) { p.options.observer.on_call = p.Callback(); }),
    OfOptions("OnLog", ObserveLog),
    OfOptions("OnSpan", ObserveSpans),
    OfOptions("IsCluster", [](Program& p) { p.options.is_cluster = p.Callback(); }),
};

struct Ending {
  std::string name;
  Subscription subscription;
  Action end;
  bool unlimited;
  int threads;  // of the program's io_context; 0: the client has its own thread
};

void DestroyClient(Program& p) {
  p.client.reset();
}

std::vector<Ending> Endings(int threads) {
  std::vector<Ending> all;
  for (const Subscription& one : kSubscriptions) {
    const auto add = [&](const std::string& how, Action end, bool unlimited) {
      if (end != nullptr) all.push_back({one.name + how, one, end, unlimited, threads});
    };
    const auto close = [](Program& p) { p.client->Close(); };
    add(", destroyed", one.destroy, false);
    add(", stopped", one.stop, false);
    add(", StopAndWait", one.stop_and_wait, true);
    const auto stop_client = [](Program& p) { p.client->StopAndWait(); };
    add(", client StopAndWait", stop_client, true);
    add(", client destroyed", DestroyClient, threads == 0);
    if (one.ends_on_close) add(", client closed", close, false);
  }
  return all;
}

class ClientLifetime : public ::testing::Test {
 protected:
  std::unique_ptr<Program> Start(const Subscription& subscription, int threads) {
    auto p = std::make_unique<Program>(cluster_);
    if (subscription.configure != nullptr) subscription.configure(*p);
    p->client = threads == 0 ? std::make_unique<Client>(p->options)
                             : std::make_unique<Client>(p->loop, p->options);
    for (int i = 0; i < threads; ++i) p->threads.emplace_back(&Program::RunLoop, p.get());
    if (subscription.subscribe != nullptr) subscription.subscribe(*p);
    return p;
  }

  void ForEachEnding(const std::function<void(Program&, const Ending&)>& test) {
    for (const int threads : {0, 4}) {
      for (const Ending& ending : Endings(threads)) {
        SCOPED_TRACE(ending.name + ", threads: " + std::to_string(threads));
        test(*Start(ending.subscription, threads), ending);
      }
    }
  }

  template <typename Flag>
  static void Await(const Flag& flag) {
    for (const testing::Stopwatch watch; !flag && watch.elapsed() < 60s;) {
      std::this_thread::sleep_for(5ms);
    }
    EXPECT_TRUE(flag);
  }

  testing::Cluster cluster_;
};

// The subscription ends after each number of handlers that can precede its callback.
TEST_F(ClientLifetime, NoCallbackBeginsAfterwardsAndAStoppedLoopCausesNoWait) {
  for (const Ending& ending : Endings(1)) {
    SCOPED_TRACE(ending.name);
    for (int handlers = 0, calls = 0; calls == 0; ++handlers) {
      ASSERT_LT(handlers, 200);
      const auto p = Start(ending.subscription, 1);
      p->StopLoop();
      p->loop.restart();
      ending.subscription.trigger(*p);
      for (int i = 0; i < handlers; ++i) p->loop.run_one_for(1s);
      p->loop.stop();
      calls = p->calls;
      const testing::Stopwatch watch;
      ending.end(*p);
      EXPECT_LT(watch.elapsed(), testing::UpperLimit(500ms));
      p->loop.restart();
      p->loop.run_for(kSettleTime);
      EXPECT_EQ(p->calls, calls) << "after " << handlers << " handlers";
    }
  }
}

TEST_F(ClientLifetime, TheWaitEndsAfterASecondUnlessItIsUnlimited) {
  ForEachEnding([](Program& p, const Ending& ending) {
    std::atomic<bool> ended = false;
    p.body = [&] { ending.unlimited ? std::this_thread::sleep_for(1500ms) : Await(ended); };
    ending.subscription.trigger(p);
    Await(p.calls);
    const testing::Stopwatch watch;
    ending.end(p);
    EXPECT_GE(watch.elapsed(), 1s);
    EXPECT_EQ(p.returned, ending.unlimited);
    EXPECT_LT(watch.elapsed(), testing::UpperLimit(3500ms));  // includes 2 s for a pending release
    ended = true;
    Await(p.returned);
  });
}

TEST_F(ClientLifetime, OnlyTwoOfManyBlockedCallbacksCostASecond) {
  std::atomic<bool> unblocked = false;
  std::vector<std::pair<std::unique_ptr<Program>, Action>> programs;
  for (const Subscription& one : kSubscriptions) {
    Program& p = *programs.emplace_back(Start(one, 1), one.destroy).first;
    p.body = [&] { Await(unblocked); };
    one.trigger(p);
    Await(p.calls);
  }
  int whole_waits = 0;
  for (const auto& [p, destroy] : programs) {
    const testing::Stopwatch watch;
    destroy != nullptr ? destroy(*p) : DestroyClient(*p);
    whole_waits += watch.elapsed() >= 1s;
  }
  unblocked = true;
  EXPECT_EQ(whole_waits, 2);
}

TEST_F(ClientLifetime, TheWaitEndsWithTheCallback) {
  ForEachEnding([](Program& p, const Ending& ending) {
    p.body = [] { std::this_thread::sleep_for(kSettleTime); };
    ending.subscription.trigger(p);
    Await(p.calls);
    const testing::Stopwatch watch;
    ending.end(p);
    EXPECT_TRUE(p.returned);
    EXPECT_LT(watch.elapsed(), testing::UpperLimit(900ms));
  });
}

TEST_F(ClientLifetime, ACallbackEndsItsOwnSubscriptionWithoutWaiting) {
  ForEachEnding([](Program& p, const Ending& ending) {
    // The callbacks in Options and on_part run in the middle of the client's work.
    const Subscription& one = ending.subscription;
    if (!one.ends_on_close || one.trigger == WatchLargeWrite) return;
    std::atomic<bool> triggered = false;
    p.body = [&] {
      Await(triggered);
      const testing::Stopwatch watch;
      ending.end(p);
      EXPECT_LT(watch.elapsed(), testing::UpperLimit(500ms));
    };
    one.trigger(p);
    triggered = true;
    Await(p.returned);
    while (p.outstanding != 0) std::this_thread::sleep_for(5ms);
    EXPECT_EQ(p.calls, 1);
  });
}

TEST_F(ClientLifetime, AHandlerOfAnotherClientDoesNotWait) {
  ForEachEnding([](Program& p, const Ending& ending) {
    if (ending.threads == 0 && ending.end == DestroyClient) return;  // it joins its thread
    std::atomic<bool> ended = false;
    p.body = [&] { Await(ended); };
    ending.subscription.trigger(p);
    Await(p.calls);
    const testing::Stopwatch watch;
    p.other.AsyncGet(p.key, [&](const Result<GetReply>& /*got*/) {
      ending.end(p);
      ended = true;
    });
    Await(p.returned);
    EXPECT_LT(watch.elapsed(), testing::UpperLimit(500ms));
  });
}

TEST_F(ClientLifetime, ACallbackThatThrewIsNoLongerRunning) {
  for (const Subscription& one : kSubscriptions) {
    if (one.stop_and_wait == nullptr) continue;
    const auto p = Start(one, 1);
    p->body = [] { throw std::range_error("thrown"); };
    one.trigger(*p);
    Await(p->calls);
    one.stop_and_wait(*p);
    EXPECT_FALSE(p->returned);
  }
}

TEST_F(ClientLifetime, ACopyKeepsTheSubscription) {
  for (const Subscription& one : kSubscriptions) {
    if (one.destroy == nullptr) continue;
    SCOPED_TRACE(one.name);
    const auto p = Start(one, 1);
    const std::tuple copies(p->mirror, p->keeper, p->session, p->lock.session(),
                            p->leader.session());
    p->StopLoop();
    one.trigger(*p);
    one.destroy(*p);
    p->loop.restart();
    p->threads.emplace_back(&Program::RunLoop, p.get());
    Await(p->calls);
  }
}

TEST_F(ClientLifetime, AScanThatSkipsItemsFails) {
  Client& client = cluster_.client();
  for (const char* key : {"a", "b"}) ASSERT_TRUE(client.Put(key, "v"));
  const auto close = [&](const Item&) { return client.Close(), true; };
  const auto scanned = client.AsyncForEach({}, close, boost::asio::use_future).get();
  ASSERT_FALSE(scanned);
  EXPECT_EQ(scanned.error().code, ErrorCode::kClosed);
}

TEST(ClientCallbacks, OnRestoreEndsWithTheOtherObservers) {
  const internal::ClientCallbacks callbacks;
  int calls = 0;
  const Options given{.observer = {.on_restore = [&] { ++calls; }}};
  const MemberOptions options = callbacks.WithGates(MemberOptions(given));
  options.observer.on_restore();
  callbacks.observers->Close();
  options.observer.on_restore();
  EXPECT_EQ(calls, 1);
}

TEST(UnlimitedMirrorWait, EndsWithTheMirrorOrTheClientOnAnIdleLoop) {
  for (const bool close : {false, true}) {
    boost::asio::io_context loop;
    Client client(loop, testing::At({testing::DeadAddress()}));
    const Mirror mirror = client.Mirror({});
    const std::jthread waiter([&] { EXPECT_FALSE(mirror.Wait(kWaitForever)); });
    std::this_thread::sleep_for(kSettleTime);
    close ? client.Close() : mirror.StopAndWait();
  }
}

TEST(UnlimitedMirrorWait, DoesNotBlockTheLoop) {
  Client client(testing::At({testing::DeadAddress()}));
  std::promise<bool> loaded;
  client.AsyncGet("k",
                  [&](const auto&) { loaded.set_value(client.Mirror({}).Wait(kWaitForever)); });
  EXPECT_FALSE(loaded.get_future().get());
}

}  // namespace
}  // namespace quorate::client_lifetime_test
