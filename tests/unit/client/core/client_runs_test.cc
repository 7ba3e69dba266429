// The writes of one key keep their order at a node that stops runs, and other keys pass them.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/proto/write_stream.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_runs_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using boost::asio::use_future;
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::Script;
using Log = std::vector<std::string>;
// Returns the error of a write, or OK to execute it.
using Verdict = std::function<wire::Code(const FakeRequest&)>;

// The node logs each put as "KEY=VALUE", a delete as "KEY-", and a step of a range delete as
// "step".
class Runs : public ::testing::Test {
 protected:
  Options ClientOptions() const { return At({node_.address()}).Timeout(60s); }

  void Judge(Verdict verdict) {
    const std::lock_guard lock(mutex_);
    verdict_ = std::move(verdict);
  }
  void RejectStepsWith(wire::Code code) {
    Judge([code](const FakeRequest& request) {
      return request.command().has_delete_range() ? code : wire::OK;
    });
  }
  Log Executed() {
    const std::lock_guard lock(mutex_);
    return log_;
  }
  void AwaitRequests(int count) {
    while (node_.requests() < count) std::this_thread::sleep_for(1ms);
  }

  void Serve(FakeSession& session, const FakeRequest& request) {
    if (request.type != wire::FrameType::kWrite) return;
    const std::lock_guard lock(mutex_);
    const std::size_t stream = wire::StreamOfWrite(request.flags);
    wire::Code& stopped_by = stopped_by_[stream];
    if (stream == 0 || (request.flags & wire::kFlagStartsRun) != 0) stopped_by = wire::OK;
    const wire::Code code = stopped_by != wire::OK || !verdict_ ? stopped_by : verdict_(request);
    if (code == wire::OK) return Execute(session, request);
    if (code <= wire::DEADLINE) stopped_by = code;
    session.After(2ms, [request, code](FakeSession& later) { later.Refuse(request, code); });
  }

  void Execute(FakeSession& session, const FakeRequest& request) {
    const wire::Command command = request.command();
    wire::WriteResult result;
    if (command.has_put()) {
      log_.push_back(command.put().key() + '=' + command.put().value().substr(0, 6));
    } else if (command.has_delete_()) {
      log_.push_back(command.delete_().key() + '-');
    } else if (command.has_delete_range()) {
      log_.emplace_back("step");
      if (--steps_left_ > 0) result.set_resume(command.delete_range().first() + 'a');
    }
    wire::ReplyHeader header = testing::Success(1, ++index_);
    header.set_mod_index(index_);
    session.After(2ms, [request, header, body = result.SerializeAsString()](FakeSession& later) {
      later.Reply(request, header, body);
    });
  }

  std::mutex mutex_;
  Verdict verdict_;
  std::map<std::size_t, wire::Code> stopped_by_;
  Log log_;
  std::size_t index_ = 0;
  std::atomic<int> steps_left_ = 3;
  FakeNode node_{
      {.leader = testing::MakeHint(1, "")},
      [this](FakeSession& session, const FakeRequest& request) { Serve(session, request); }};
};

Log WithKey(Log log, const std::string& key) {
  std::erase_if(log, [&key](const std::string& line) { return !line.starts_with(key); });
  return log;
}

// The rejections last long enough for each kind of write to get its own lane.
TEST_F(Runs, RandomRejectionsReorderNoKey) {
  for (const wire::Code code : {wire::OVERLOADED, wire::DISK_FULL, wire::FROZEN, wire::NO_LEADER}) {
    Judge([code, random = std::minstd_rand(1)](const FakeRequest&) mutable {
      return random() % 5 == 0 ? code : wire::OK;
    });
    Client client(ClientOptions());
    const Session sessions[] = {Session(), client.OpenSession().value(),
                                client.OpenSession({.ordered = true}).value()};
    const std::string prefix = wire::Code_Name(code) + '/';
    std::minstd_rand choice(2);
    std::vector<std::future<Result<WriteReply>>> writes;
    Log submitted;
    for (int number = 100'000; number < 100'250; ++number) {
      const std::string key = prefix + std::to_string(choice() % 8);
      const WriteOptions options{.session = sessions[choice() % 3]};
      if (choice() % 4 == 0) {
        writes.push_back(client.AsyncDelete(key, options, use_future));
        submitted.push_back(key + '-');
      } else {
        const std::string value = std::to_string(number) + std::string(choice() % 2 * 2'000, '.');
        writes.push_back(client.AsyncPut(key, value, options, use_future));
        submitted.push_back(key + '=' + std::to_string(number));
      }
      if (number % 5 == 0) std::this_thread::sleep_for(10ms);
    }
    for (auto& write : writes) ASSERT_TRUE(write.get());
    for (int number = 0; number < 8; ++number) {
      const std::string key = prefix + std::to_string(number);
      EXPECT_EQ(WithKey(Executed(), key), WithKey(submitted, key));
    }
  }
}

TEST_F(Runs, SmallWritesOfOtherKeysPassABacklogThatStillMoves) {
  Judge([attempts = 0](const FakeRequest& request) mutable {
    return request.body.size() > 10'000 && ++attempts % 8 != 0 ? wire::OVERLOADED : wire::OK;
  });
  Client client(ClientOptions());
  std::vector<std::future<Result<WriteReply>>> bulk(500);
  for (std::size_t i = 0; i < bulk.size(); ++i) {
    bulk[i] = client.AsyncPut("bulk/" + std::to_string(i), std::string(10'000, 'b'), use_future);
  }
  AwaitRequests(600);
  auto same_key = client.AsyncPut("bulk/499", "small", use_future);
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(client.Put("other", "small"));
  EXPECT_EQ(WithKey(Executed(), "bulk/499"), Log());
  Judge(nullptr);
  ASSERT_TRUE(same_key.get());
  EXPECT_EQ(WithKey(Executed(), "bulk/499"), (Log{"bulk/499=bbbbbb", "bulk/499=small"}));
}

TEST_F(Runs, InAFullDatabaseADeletePassesOnlyThePutsOfOtherKeys) {
  Judge([](const FakeRequest& request) {
    return request.command().has_put() ? wire::DISK_FULL : wire::OK;
  });
  Client client(ClientOptions());
  auto put = client.AsyncPut("a", "1", use_future);
  auto removal = client.AsyncDelete("a", use_future);
  ASSERT_TRUE(client.Delete("b"));
  Judge(nullptr);
  EXPECT_TRUE(put.get() && removal.get());
  EXPECT_EQ(Executed(), (Log{"b-", "a=1", "a-"}));
}

TEST_F(Runs, AFrozenClusterStillGetsTheCommandsThatItAccepts) {
  Judge([](const FakeRequest& request) {
    return request.command().has_put() ? wire::FROZEN : wire::OK;
  });
  Client client(ClientOptions());
  auto put = client.AsyncPut("a", "1", use_future);
  auto removal = client.AsyncDelete("b", use_future);
  EXPECT_TRUE(client.ChangeGlobal({.add = "global/"}));
  Judge(nullptr);
  EXPECT_TRUE(put.get() && removal.get());
  EXPECT_EQ(Executed(), (Log{"a=1", "b-"}));
}

TEST_F(Runs, AnUnansweredWriteHoldsBackOnlyItsKey) {
  const FakeNode deposed({.id = 2, .leader = testing::MakeHint(2, "")},
                         [this](FakeSession& session, const FakeRequest& request) {
                           if (request.command().put().value() == "old") return;
                           session.Refuse(request, wire::NOT_LEADER,
                                          testing::MakeHint(1, node_.address()));
                         });
  Client client(At({deposed.address()}).Timeout(60s));
  const Cancellation cancellation = Cancellation::Make();
  auto unanswered = client.AsyncPut("a", "old", {.cancellation = cancellation}, use_future);
  auto later = client.AsyncPut("a", "new", use_future);
  ASSERT_TRUE(client.Put("b", "1"));
  EXPECT_EQ(Executed(), Log{"b=1"});
  cancellation.Cancel();
  EXPECT_TRUE(later.get());
  EXPECT_FALSE(unanswered.get());
}

// The last write has the least time, and waits for the first ones only through another write.
TEST_F(Runs, AWriteAtAFrozenLeaderEndsInTimeForTheNextOneOfItsKey) {
  // A frozen node answers no new handshake either, so the client keeps its connection.
  std::promise<void> thaw;
  const Script freeze = [thawed = thaw.get_future().share()](FakeSession&, const FakeRequest&) {
    thawed.wait();
  };
  const FakeNode frozen({.id = 2,
                         .leader = testing::MakeHint(2, ""),
                         .members = {testing::MakeHint(1, node_.address())},
                         .confirmation_us = 1},
                        freeze);
  const std::promise<void> thaws_when_destroyed = std::move(thaw);
  Client client(At({frozen.address()}).Timeout(60s));
  auto first = client.AsyncPut("a", "1", use_future);
  auto second = client.AsyncPut("a", "2", use_future);
  auto other_key = client.AsyncPut("c", "1", use_future);
  ASSERT_TRUE(client.Put("b", "1", {.timeout = 6s, .idempotency_key = "finds the leader"}));
  auto patient = client.AsyncPut("a", "3", use_future);
  ASSERT_TRUE(client.Put("a", "4", {.timeout = 6s}));
  EXPECT_TRUE(patient.get());
  EXPECT_TRUE(first.get().error().maybe_applied());
  EXPECT_TRUE(second.get().error().maybe_applied());
  EXPECT_EQ(other_key.wait_for(0s), std::future_status::timeout);
  EXPECT_EQ(Executed(), (Log{"b=1", "a=3", "a=4"}));
}

TEST_F(Runs, NoWriteIsGivenUpWhileNoOtherNodeLeads) {
  const FakeNode leaderless({.id = 2}, [](FakeSession& session, const FakeRequest& request) {
    if (request.command().put().value() != "old") session.Refuse(request, wire::NO_LEADER);
  });
  Client client(At({leaderless.address()}).Timeout(60s));
  auto earlier = client.AsyncPut("a", "old", use_future);
  EXPECT_FALSE(client.Put("a", "new", {.timeout = 1s}));
  EXPECT_EQ(earlier.wait_for(0s), std::future_status::timeout);
}

TEST_F(Runs, ALateVerdictOfAFormerLeaderFailsNoWrite) {
  const FakeNode deposed({.id = 2, .leader = testing::MakeHint(2, "")},
                         [this](FakeSession& session, const FakeRequest& request) {
                           const bool is_late = request.command().put().value() == "old";
                           session.After(is_late ? 800ms : 0ms, [=, this](FakeSession& later) {
                             later.Refuse(request, wire::NOT_LEADER,
                                          testing::MakeHint(1, node_.address()));
                           });
                         });
  Client client(At({deposed.address()}).Timeout(60s));
  auto earlier = client.AsyncPut("a", "old", use_future);
  EXPECT_TRUE(client.Put("a", "new"));
  EXPECT_TRUE(earlier.get());
  EXPECT_EQ(Executed(), (Log{"a=old", "a=new"}));
}

TEST_F(Runs, KeepAlivesAndGatewaysJoinNoRun) {
  Judge([](const FakeRequest& request) {
    EXPECT_EQ(request.flags, 0);
    return wire::OK;
  });
  static_cast<void>(Client(ClientOptions()).RenewLease(1));
  EXPECT_TRUE(Client(ClientOptions().Gateway()).Put("a", "1"));
}

TEST_F(Runs, OnlyASafeWriteIsResentAfterAnUnknownOutcome) {
  Client client(ClientOptions());
  const Session session = client.OpenSession().value();
  const WriteOptions keyed{.idempotency_key = "key"};
  const WriteOptions pinned{.node = 1, .idempotency_key = "key"};
  for (const wire::Code code : {wire::DEADLINE, wire::INTERNAL}) {
    for (const WriteOptions& options :
         {WriteOptions{.session = session}, keyed, pinned, WriteOptions()}) {
      Judge([code, attempts = 0](const FakeRequest&) mutable {
        return ++attempts <= 4 ? code : wire::OK;
      });
      const bool is_safe = options.session || !options.idempotency_key.empty();
      EXPECT_EQ(client.Put("a", "1", options).has_value(), is_safe);
    }
  }
}

TEST_F(Runs, ADeleteInStepsHoldsBackOnlyItsRange) {
  Client client(ClientOptions());
  const Session session = client.OpenSession().value();
  RejectStepsWith(wire::OVERLOADED);
  auto steps = client.AsyncDeleteAllInSteps(Range::Prefix("r/"), {.session = session}, use_future);
  auto inside = client.AsyncPut("r/1", "1", {.session = session}, use_future);
  ASSERT_TRUE(client.Put("s", "1", {.session = session}));
  Judge(nullptr);
  EXPECT_TRUE(steps.get() && inside.get());
  EXPECT_EQ(Executed(), (Log{"s=1", "step", "step", "step", "r/1=1"}));
}

// The steps outnumber the writes that a session may have after its oldest open one.
TEST_F(Runs, AHeldWriteBlocksNoStepOfItsSession) {
  Client client(ClientOptions());
  const WriteOptions options{.session = client.OpenSession().value()};
  steps_left_ = 1'100;
  auto steps = client.AsyncDeleteAllInSteps(Range::Prefix("r/"), options, use_future);
  ASSERT_TRUE(client.Put("r/1", "1", options));
  EXPECT_TRUE(steps.get());
  EXPECT_EQ(Executed().back(), "r/1=1");
}

TEST_F(Runs, ADeleteInStepsKeepsItsPlaceInAnOrderedSession) {
  Client client(ClientOptions());
  const WriteOptions ordered{.session = client.OpenSession({.ordered = true}).value()};
  auto before = client.AsyncPut("r/0", "1", ordered, use_future);
  auto steps = client.AsyncDeleteAllInSteps(Range::Prefix("r/"), ordered, use_future);
  auto outside = client.AsyncPut("s", "1", ordered, use_future);
  auto same_key = client.AsyncPut("s", "2", use_future);
  EXPECT_TRUE(before.get() && steps.get() && outside.get() && same_key.get());
  EXPECT_EQ(Executed(), (Log{"r/0=1", "step", "step", "step", "s=1", "s=2"}));
}

TEST_F(Runs, AFailedOrCancelledStepReleasesTheRange) {
  Client client(ClientOptions());
  for (const wire::Code code : {wire::DENIED, wire::OVERLOADED}) {
    RejectStepsWith(code);
    const Cancellation cancellation = Cancellation::Make();
    auto steps = client.AsyncDeleteAllInSteps(Range::Prefix("r/"), {.cancellation = cancellation},
                                              use_future);
    auto inside = client.AsyncPut("r/1", "1", use_future);
    if (code == wire::OVERLOADED) {
      const Error late = client.Put("r/2", "1", {.timeout = 50ms}).error();
      EXPECT_EQ(late.error_class, ErrorClass::kNotExecuted);
      cancellation.Cancel();
    }
    EXPECT_FALSE(steps.get());
    EXPECT_TRUE(inside.get());
  }
}

TEST_F(Runs, AGatewaysDeleteInStepsHoldsBackNoCaller) {
  Client client(ClientOptions().Gateway());
  RejectStepsWith(wire::OVERLOADED);
  auto steps = client.AsyncDeleteAllInSteps(Range::Prefix("r/"), use_future);
  EXPECT_TRUE(client.Put("r/1", "1"));
  Judge(nullptr);
  EXPECT_TRUE(steps.get());
}

}  // namespace
}  // namespace quorate::client_runs_test
