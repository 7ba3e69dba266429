// Callbacks that cannot be copied. client_lifetime_test.cc also lets the client call most fields.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <concepts>
#include <functional>
#include <future>
#include <memory>
#include <type_traits>
#include <utility>

#include "quorate/callback.h"
#include "quorate/client.h"
#include "quorate/testing.h"

namespace quorate::move_only_callback_test {
namespace {

using boost::asio::use_future;

template <typename... Structs>
constexpr bool kAreCopyable = (std::copyable<Structs> && ...);
static_assert(kAreCopyable<Options, Observer, SessionOptions, LockOptions, ElectionOptions,
                           LeaseKeeperOptions, WatchOptions, MirrorOptions>);
static_assert(!std::is_constructible_v<Callback<void()>, std::move_only_function<void()>&>,
              "a named function is never moved from silently");

// Counts its calls, whatever their arguments, and returns `result`.
template <typename Returned = bool>
auto Counting(std::atomic<int>& calls, Returned result = false) {
  return [&calls, owned = std::make_unique<Returned>(result)](const auto&...) {
    ++calls;
    return *owned;
  };
}

TEST(CallbackType, CopiesShareAMoveOnlyFunction) {
  const Callback<int()> first = [count = std::make_unique<int>()]() mutable { return ++*count; };
  const std::function<int()> second = first;
  EXPECT_EQ(first(), 1);
  EXPECT_EQ(second(), 2);
  EXPECT_EQ(Callback<int()>(first)(), 3);
}

TEST(CallbackType, CopiesHaveTheirOwnCopyOfAnyOtherFunction) {
  const Callback<int()> first = [count = 0]() mutable { return ++count; };
  EXPECT_EQ(Callback<int()>(first)(), 1);
  EXPECT_EQ(first(), 1);
}

TEST(CallbackType, TheLastCopyDestroysTheFunction) {
  const auto held = std::make_shared<int>();
  Callback<void()> first = [held, owned = std::make_unique<int>()] {};
  Callback<void()> second = first;
  first = nullptr;
  EXPECT_EQ(held.use_count(), 2);
  second = {};
  EXPECT_EQ(held.use_count(), 1);
}

TEST(CallbackType, AnEmptyFunctionStaysEmpty) {
  void (*const none)() = nullptr;
  EXPECT_FALSE(Callback<void()>(none));
  EXPECT_FALSE(Callback<void()>(std::function<void()>()));
  EXPECT_FALSE(Callback<void()>(std::move_only_function<void()>()));
  EXPECT_TRUE(Callback<void()>(std::move_only_function<void()>([] {})));
}

// The options are gone by the time that their copy is called.
template <typename Struct, typename R, typename... Args>
void CallInCopy(Struct options, Callback<R(Args...)> Struct::* field) {
  const Struct copy = options;
  options = {};
  [&](const std::remove_cvref_t<Args>&... arguments) {
    (copy.*field)(arguments...);
  }(std::remove_cvref_t<Args>()...);
}

TEST(MoveOnlyOptions, EveryFieldTakesOne) {
  std::atomic<int> calls = 0;
  CallInCopy(Observer{.on_call = Counting(calls)}, &Observer::on_call);
  CallInCopy(Observer{.on_log = Counting(calls)}, &Observer::on_log);
  CallInCopy(Observer{.on_span = Counting(calls)}, &Observer::on_span);
  CallInCopy(Observer{.on_restore = Counting(calls)}, &Observer::on_restore);
  CallInCopy(Options{.is_cluster = Counting(calls)}, &Options::is_cluster);
  CallInCopy(SessionOptions{.on_lost = Counting(calls)}, &SessionOptions::on_lost);
  CallInCopy(LockOptions{.on_lost = Counting(calls)}, &LockOptions::on_lost);
  CallInCopy(LockOptions{.on_wait = Counting(calls)}, &LockOptions::on_wait);
  CallInCopy(ElectionOptions{.on_lost = Counting(calls)}, &ElectionOptions::on_lost);
  CallInCopy(ElectionOptions{.on_wait = Counting(calls)}, &ElectionOptions::on_wait);
  CallInCopy(LeaseKeeperOptions{.on_lost = Counting(calls)}, &LeaseKeeperOptions::on_lost);
  CallInCopy(WatchOptions{.on_trouble = Counting(calls)}, &WatchOptions::on_trouble);
  CallInCopy(WatchOptions{.on_part = Counting(calls)}, &WatchOptions::on_part);
  CallInCopy(MirrorOptions{.on_change = Counting(calls)}, &MirrorOptions::on_change);
  EXPECT_EQ(calls, 14);
}

TEST(MoveOnlyOptions, EverySetterTakesOne) {
  std::atomic<int> calls = 0;
  CallInCopy(Options().IsCluster(Counting(calls)), &Options::is_cluster);
  CallInCopy(SessionOptions().OnLost(Counting(calls)), &SessionOptions::on_lost);
  CallInCopy(LockOptions().OnLost(Counting(calls)), &LockOptions::on_lost);
  CallInCopy(LockOptions().OnWait(Counting(calls)), &LockOptions::on_wait);
  CallInCopy(ElectionOptions().OnLost(Counting(calls)), &ElectionOptions::on_lost);
  CallInCopy(ElectionOptions().OnWait(Counting(calls)), &ElectionOptions::on_wait);
  CallInCopy(LeaseKeeperOptions().OnLost(Counting(calls)), &LeaseKeeperOptions::on_lost);
  CallInCopy(WatchOptions().OnTrouble(Counting(calls)), &WatchOptions::on_trouble);
  CallInCopy(MirrorOptions().OnChange(Counting(calls)), &MirrorOptions::on_change);
  EXPECT_EQ(calls, 9);
}

class MoveOnlyFunction : public ::testing::Test {
 protected:
  auto Each() { return Counting(calls); }
  auto Updater() { return Counting(calls, "new"); }
  auto Body() {
    return [count = Counting(calls)](Txn& /*txn*/) { count(); };
  }
  template <typename T>
  bool CalledOnce(const Result<T>& result) {
    return calls.exchange(0) == 1 && result.has_value();
  }

  std::atomic<int> calls = 0;
  testing::Cluster cluster;
  Client& client = cluster.client();
  const Range range = Range::Key("key");
  const Token from = client.Put("key", "first").value().token;
  const WriteReply change = client.Put("key", "second").value();
};

TEST_F(MoveOnlyFunction, RunsInEveryBlockingCall) {
  EXPECT_TRUE(CalledOnce(client.ForEach(range, Each())));
  EXPECT_TRUE(CalledOnce(client.Snapshot(kStrong).value().ForEach(range, Each())));
  EXPECT_TRUE(CalledOnce(client.Watch(range, Each(), {.from = from})));
  EXPECT_TRUE(CalledOnce(client.Observe("election", Each())));
  EXPECT_TRUE(CalledOnce(Election(client, "election").Observe(Each())));
  EXPECT_TRUE(CalledOnce(client.Update("key", Updater())));
  EXPECT_TRUE(CalledOnce(client.Transact(Body())));
}

TEST_F(MoveOnlyFunction, RunsInEveryAsynchronousCall) {
  EXPECT_TRUE(CalledOnce(client.AsyncForEach(range, Each(), {}, use_future).get()));
  EXPECT_TRUE(CalledOnce(client.AsyncWatch(range, Each(), {.from = from}, use_future).get()));
  EXPECT_TRUE(CalledOnce(client.AsyncObserve("election", Each(), {}, use_future).get()));
  EXPECT_TRUE(CalledOnce(client.AsyncUpdate("key", Updater(), {}, use_future).get()));
  EXPECT_TRUE(CalledOnce(client.AsyncTransact(Body(), {}, use_future).get()));
}

TEST_F(MoveOnlyFunction, RunsInEveryAsynchronousCallWithoutOptions) {
  EXPECT_TRUE(CalledOnce(client.AsyncForEach(range, Each(), use_future).get()));
  EXPECT_TRUE(CalledOnce(client.AsyncWatch(range, Each(), use_future).get()));
  EXPECT_TRUE(CalledOnce(client.AsyncObserve("election", Each(), use_future).get()));
  EXPECT_TRUE(CalledOnce(client.AsyncUpdate("key", Updater(), use_future).get()));
  EXPECT_TRUE(CalledOnce(client.AsyncTransact(Body(), use_future).get()));
}

TEST_F(MoveOnlyFunction, RunsInAMirrorWhoseOptionsAreGone) {
  std::promise<void> loaded;
  std::future<void> called = loaded.get_future();
  auto on_change = [promise = std::move(loaded)](const auto& /*changes*/) mutable {
    promise.set_value();
  };
  const Mirror mirror = client.Mirror(range, {.on_change = std::move(on_change)});
  EXPECT_NO_THROW(called.get());
}

}  // namespace
}  // namespace quorate::move_only_callback_test
