// The plain form of a transaction, which remains in fingerprints and in stored results.
#include "client/call/plain_transaction.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <mutex>
#include <string>
#include <vector>

#include "client/proto/limits.h"
#include "client/tool_calls.h"
#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::internal::plain_transaction_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::FakeRequest;
using testing::FakeSession;

// A client and its only node, which records each command and answers it with `result`.
class Recorder {
 public:
  explicit Recorder(const wire::WriteResult& result = {})
      : result_(result.SerializeAsString()),
        node_({}, [this](auto& session, auto& request) { Answer(session, request); }) {}

  std::vector<wire::Command> commands() {
    const std::lock_guard lock(mutex_);
    return commands_;
  }
  // Returns the command of the call that has just ended.
  template <typename Reply>
  wire::Command Sent(const Result<Reply>& reply) {
    EXPECT_TRUE(reply) << reply.error().detail;
    return reply ? commands().back() : wire::Command();
  }

 private:
  void Answer(FakeSession& session, const FakeRequest& request) {
    const std::lock_guard lock(mutex_);
    commands_.push_back(request.command());
    wire::ReplyHeader header = testing::Success(1, 9);
    header.set_mod_index(9);
    session.Reply(request, header, result_);
  }

  const std::string result_;
  std::mutex mutex_;
  std::vector<wire::Command> commands_;
  testing::FakeNode node_;

 public:
  Client client{testing::At({node_.address()})};
};

WriteOptions Keyed() {
  return {.idempotency_key = "i"};
}

// The transaction of CommandBytes.OfATransaction.
template <typename Kind>
Kind EveryPart() {
  Kind transaction;
  transaction.When(Compare::Missing("a"))
      .When(Compare::Value("b", Relation::kNotEqual, "v"))
      .When(Compare::Number("c", Relation::kLess, -2))
      .Then(Change::Put("a", "v").Ttl(1s))
      .Then(Change::Put("b", "v").Lease(7))
      .Then(Change::Delete("c"))
      .Otherwise(Change::Increment("a", 2))
      .Otherwise(Change::Append("b", "v"))
      .Otherwise(Change::Get("c"))
      .Otherwise(Change::Touch("d", 1s));
  return transaction;
}

Transaction PutOf(std::size_t bytes) {
  return {.then = {Change::Put("k", std::string(bytes, 'v'))}};
}

bool HasPlainForm(const wire::Command& command) {
  return ToPlainCommand(command.SerializeAsString()).has_value();
}

TEST(PlainTransaction, IsNeverSent) {
  Recorder to;
  const auto parsed = EveryPart<ParsedTransaction>();
  EXPECT_TRUE(to.Sent(to.client.Execute(EveryPart<Transaction>())).has_range_transaction());
  EXPECT_TRUE(to.Sent(ToolCalls::Execute(to.client, parsed, {})).has_range_transaction());
  EXPECT_TRUE(to.Sent(to.client.ExecuteRange(parsed)).has_range_transaction());
  EXPECT_TRUE(to.Sent(ToolCalls::Execute(to.client, {parsed, true}, {})).has_range_transaction());
}

TEST(PlainTransaction, IsNotNeededForBlindPuts) {
  Recorder to;
  std::promise<Result<WriteReply>> done;
  ToolCalls::AsyncPutBlindly(to.client, {Change::Put("a", "1"), Change::Put("b", "2").Ttl(1s)}, {},
                             [&](const Result<WriteReply>& reply) { done.set_value(reply); });
  const wire::Command sent = to.Sent(done.get_future().get());
  EXPECT_TRUE(sent.range_transaction().blind());
  EXPECT_EQ(sent.range_transaction().then(1).put().ttl_us(), 1'000'000U);
}

TEST(PlainTransaction, DoesNotExistBeyondItsLimits) {
  Recorder to;
  const auto gets = [](std::size_t count) {
    return Transaction{.then = std::vector(count, Change::Get("k"))};
  };
  EXPECT_TRUE(HasPlainForm(to.Sent(to.client.Execute(gets(128)))));
  EXPECT_FALSE(HasPlainForm(to.Sent(to.client.Execute(gets(129)))));
  EXPECT_FALSE(HasPlainForm(to.Sent(to.client.Execute(gets(4096)))));
  EXPECT_EQ(to.client.Execute(gets(4097)).error().want, 4096U);

  constexpr std::size_t kLargest = wire::kMaxTransactionBytes - 19;
  const wire::Command largest = to.Sent(to.client.Execute(PutOf(kLargest)));
  EXPECT_EQ(ToPlainCommand(largest.SerializeAsString()).value_or("").size(),
            wire::kMaxTransactionBytes);
  EXPECT_FALSE(HasPlainForm(to.Sent(to.client.Execute(PutOf(kLargest + 1)))));
  EXPECT_FALSE(HasPlainForm(to.Sent(to.client.Execute(PutOf(1'500'000)))));
  EXPECT_EQ(to.client.Execute(PutOf(1'600'000)).error().want, wire::kMaxRangeTransactionBytes);
}

TEST(PlainTransaction, NeverDropsARangeOrAnOption) {
  const Range range{"a", "b"};
  const std::vector<RangeOperation> operations = {RangePut{"k"}.ReturnPrevious(),
                                                  RangePut{"k"}.KeepValue(),
                                                  RangePut{"k"}.KeepLease(),
                                                  RangePut{"k"}.KeepExpiry(),
                                                  RangeDelete{"k"}.ReturnPrevious(),
                                                  RangeDelete{range},
                                                  RangeRead{"k"}.KeysOnly(),
                                                  RangeRead{"k"}.CountOnly(),
                                                  RangeRead{"k"}.MinRevision(1),
                                                  RangeRead{"k"}.MaxRevision(1),
                                                  RangeRead{"k"}.MinCreateRevision(1),
                                                  RangeRead{"k"}.MaxCreateRevision(1),
                                                  RangeRead{"k"}.AsOf(1),
                                                  RangeRead{range},
                                                  NestedTransaction({})};
  const std::vector<RangeCompare> comparisons = {
      RangeCompare::Exists(range),
      RangeCompare::Value("k", Relation::kNotEqual, "v"),
      RangeCompare::Version("k", Relation::kEqual, 1),
      RangeCompare::CreateRevision("k", Relation::kEqual, 1),
      RangeCompare::Lease("k", Relation::kEqual, 1),
      RangeCompare::Count("k", Relation::kEqual, 1),
      RangeCompare::UnchangedSince("k", 1)};
  Recorder to;
  const auto keeps_its_form = [&](const RangeTransaction& transaction) {
    return !HasPlainForm(to.Sent(ToolCalls::Execute(to.client, {transaction}, {})));
  };
  for (const RangeOperation& one : operations) {
    EXPECT_TRUE(keeps_its_form({.then = {one}}) && keeps_its_form({.otherwise = {one}}));
  }
  for (const RangeCompare& one : comparisons) EXPECT_TRUE(keeps_its_form({.when = {one}}));
}

TEST(PlainTransaction, FieldsThatAChangeDoesNotUseAreIgnored) {
  Recorder to;
  const wire::Command sent = to.Sent(
      to.client.Execute({.then = {{.kind = Change::Kind::kIncrement, .key = "k", .value = "v"},
                                  {.kind = Change::Kind::kPut, .key = "k", .by = 1}}}));
  EXPECT_EQ(sent.range_transaction().then(0).put().value(), "");
  EXPECT_EQ(sent.range_transaction().then(1).put().by(), 0);
}

TEST(PlainTransaction, TheFingerprintIsThatOfRelease021) {
  constexpr std::uint64_t kOfPlainForm = 0x4217c8ce1ee31bc7;
  Recorder to;
  const auto of = [&](const auto& reply) { return to.Sent(reply).idempotency().fingerprint(); };
  const auto parsed = EveryPart<ParsedTransaction>();
  EXPECT_EQ(of(to.client.Execute(EveryPart<Transaction>(), Keyed())), kOfPlainForm);
  EXPECT_EQ(of(ToolCalls::Execute(to.client, parsed, Keyed())), kOfPlainForm);
  // CommandBytes.OfARangeTransaction pins the fingerprint of ExecuteRange().
  const std::uint64_t of_range_form = of(to.client.ExecuteRange(parsed, Keyed()));
  EXPECT_NE(of_range_form, kOfPlainForm);
  EXPECT_EQ(of(ToolCalls::Execute(to.client, {parsed, true}, Keyed())), of_range_form);
  const RangeTransaction large{.then = {Change::Put("k", std::string((1 << 20) + 1, 'v'))}};
  EXPECT_EQ(of(ToolCalls::Execute(to.client, {large}, Keyed())),
            of(to.client.ExecuteRange(large, Keyed())));
}

// The result of the `otherwise` branch of EveryPart().
wire::WriteResult StoredResult(bool is_plain) {
  wire::WriteResult result;
  if (is_plain) {
    for (int i = 0; i < 4; ++i) result.add_results()->set_found(i % 2 == 0);
    result.mutable_results(0)->set_value("0");
    result.mutable_results(2)->set_value("v");
    result.mutable_results(2)->set_mod_index(3);
    return result;
  }
  wire::RangeTransactionResult& branch = *result.mutable_range_transaction();
  for (int i = 0; i < 4; ++i) branch.add_results()->set_count(i % 2 == 0 ? 1 : 0);
  wire::ScanPage::Item& item = *branch.mutable_results(2)->add_items();
  item.set_key("c");
  item.set_value("v");
  item.set_mod_index(3);
  return result;
}

TEST(PlainTransaction, AStoredResultMayHaveEitherForm) {
  for (const bool is_plain : {true, false}) {
    Recorder to(StoredResult(is_plain));
    const TransactionReply reply = to.client.Execute(EveryPart<Transaction>()).value();
    EXPECT_FALSE(reply.succeeded);
    std::string text;
    for (const ChangeResult& one : reply.results) {
      text += (one.found ? "+" : "-") + one.value + "@" + std::to_string(one.revision) + " ";
    }
    EXPECT_EQ(text, "+0@0 -@0 +v@3 -@0 ");

    const auto parsed = ToolCalls::Execute(to.client, EveryPart<ParsedTransaction>(), {}).value();
    text.clear();
    for (const RangeResult& one : parsed.results) {
      text += std::to_string(one.count);
      for (const Item& item : one.items) {
        text += item.key + "=" + item.value + "@" + std::to_string(item.revision);
      }
      text += " ";
    }
    EXPECT_EQ(text, "1 0 1c=v@3 0 ");
  }
}

}  // namespace
}  // namespace quorate::internal::plain_transaction_test
