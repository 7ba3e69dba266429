// The bytes of each command, as release 0.21.0 encoded them. The fingerprint of an idempotency key
// is a hash of these bytes. If they change, a retry across an upgrade counts as a different write.
#include <gtest/gtest.h>

#include <boost/algorithm/hex.hpp>
#include <chrono>
#include <cstdint>
#include <limits>
#include <mutex>
#include <string>
#include <utility>

#include "client/call/plain_transaction.h"
#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::command_bytes_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::FakeRequest;
using testing::FakeSession;

class CommandBytes : public ::testing::Test {
 protected:
  static WriteOptions Keyed() { return {.idempotency_key = "i"}; }

  // Returns the command of the call that has just ended, in hexadecimal.
  template <typename Reply>
  std::string Sent(const Result<Reply>& /*reply*/) {
    const std::lock_guard lock(mutex_);
    return boost::algorithm::hex_lower(std::exchange(command_, {}));
  }
  // Executes the transaction, and returns its command in the plain form, whose hash it carries.
  std::string PlainFormOf(const Transaction& transaction) {
    const std::string sent = boost::algorithm::unhex(Sent(client_.Execute(transaction, Keyed())));
    return boost::algorithm::hex_lower(internal::ToPlainCommand(sent).value_or(""));
  }
  std::string Comparing(const Compare& compare) { return PlainFormOf({.when = {compare}}); }

 private:
  void Record(FakeSession& session, const FakeRequest& request) {
    const std::lock_guard lock(mutex_);
    command_ = request.body;
    wire::ReplyHeader header = testing::Success(1, 9);
    header.set_mod_index(9);
    if (request.command().has_increment()) header.mutable_error()->set_code(wire::NOT_A_NUMBER);
    session.Reply(request, header);
  }

  std::mutex mutex_;
  std::string command_;
  testing::FakeNode node_{{}, [this](auto& session, auto& request) { Record(session, request); }};

 protected:
  Client client_{testing::At({node_.address()})};
};

TEST_F(CommandBytes, OfWritesOfKeys) {
  EXPECT_EQ(Sent(client_.Put("k", "v", Keyed())), "0a060a016b1201768a020c0a0169114aca4093b1892160");
  EXPECT_EQ(Sent(client_.Put("k", "", Keyed().Ttl(1s).ReturnPrevious())),
            "0a0b0a016b1200180128c0843d8a020c0a016911a2203bd6c55e82e3");
  EXPECT_EQ(Sent(client_.Put("k", "v", Keyed().Lease(7))),
            "0a080a016b12017630078a020c0a016911e58b912383a12978");
  EXPECT_EQ(Sent(client_.Delete("k", Keyed())), "12030a016b8a020c0a01691130466968ded1fe9c");
  EXPECT_EQ(Sent(client_.Increment("k", -2, Keyed())),
            "22050a016b10038a020c0a0169113f0fc6bb8f5859ab");
  EXPECT_EQ(Sent(client_.Append("k", "v", Keyed())),
            "2a060a016b1201768a020c0a0169112a17c7c2a5ea737f");
  EXPECT_EQ(Sent(client_.Touch("k", 0s, Keyed())), "62050a016b10008a020c0a016911321dbaa426bcb554");
  EXPECT_EQ(Sent(client_.DeleteRange({"a", "b"}, 5, Keyed())),
            "3a080a016112016218058a020c0a016911d5d5565ea2589ce3");
  EXPECT_EQ(Sent(client_.CompareAndSet("k", Absent{}, "v", Keyed())),
            "1a080a016b12017618008a020c0a0169119866cafb9f3bed1d");
  EXPECT_EQ(Sent(client_.CompareAndSet("k", AtRevision{3}, "v", Keyed().Ttl(1s))),
            "1a0c0a016b120176180330c0843d8a020c0a0169113ab3c0ca8af0e4c1");
  EXPECT_EQ(Sent(client_.CompareAndSet("k", WithValue{"w"}, "v", Keyed().Lease(7))),
            "1a0b0a016b12017622017738078a020c0a01691150950f57602f1004");
}

TEST_F(CommandBytes, OfATransaction) {
  const Transaction transaction{
      .when = {Compare::Missing("a"), Compare::Value("b", Relation::kNotEqual, "v"),
               Compare::Number("c", Relation::kLess, -2)},
      .then = {Change::Put("a", "v").Ttl(1s), Change::Put("b", "v").Lease(7), Change::Delete("c")},
      .otherwise = {Change::Increment("a", 2), Change::Append("b", "v"), Change::Get("c"),
                    Change::Touch("d", 1s)}};
  EXPECT_EQ(PlainFormOf(transaction),
            "325e0a050a016118000a080a016210012201760a070a016310022803120c0a0a0a016112017628c0"
            "843d120a0a080a01621201763007120512030a01631a071a050a016110041a0822060a0162120176"
            "1a032a01631a0932070a016410c0843d8a020c0a016911c71be31ecec81742");
}

TEST_F(CommandBytes, OfAtMostAndAtLeast) {
  using enum Relation;
  using Int = std::numeric_limits<std::int64_t>;
  EXPECT_EQ(Comparing(Compare::Revision("k", kLessOrEqual, 3)),
            "32090a070a016b100218048a020c0a016911b52380e68f7fee80");
  EXPECT_EQ(Comparing(Compare::Revision("k", kGreaterOrEqual, 3)),
            "32090a070a016b100318028a020c0a01691188b222e28f1ee878");
  EXPECT_EQ(Comparing(Compare::Revision("k", kLessOrEqual, ~std::uint64_t{0})),
            "32120a100a016b100118ffffffffffffffffff018a020c0a016911f4f5f3e358b40f00");
  EXPECT_EQ(Comparing(Compare::Revision("k", kGreaterOrEqual, 0)),
            "32120a100a016b100118ffffffffffffffffff018a020c0a016911f4f5f3e358b40f00");
  EXPECT_EQ(Comparing(Compare::Value("k", kLessOrEqual, "v")),
            "320b0a090a016b1002220276008a020c0a0169110bd445eea3764001");
  EXPECT_EQ(Comparing(Compare::Value("k", kGreaterOrEqual, "v")),
            "320a0a080a016b10052201768a020c0a016911756881cc7c6c087a");
  EXPECT_EQ(Comparing(Compare::Number("k", kLessOrEqual, 3)),
            "32090a070a016b100228088a020c0a01691131c20ae78fa39181");
  EXPECT_EQ(Comparing(Compare::Number("k", kGreaterOrEqual, 3)),
            "32090a070a016b100328048a020c0a0169110a2598e18f044578");
  EXPECT_EQ(Comparing(Compare::Number("k", kLessOrEqual, Int::max())),
            "32120a100a016b100428feffffffffffffffff018a020c0a016911286c79fd2be4481a");
  EXPECT_EQ(Comparing(Compare::Number("k", kGreaterOrEqual, Int::min())),
            "32120a100a016b100528ffffffffffffffffff018a020c0a01691190861ffa939170b7");
}

TEST_F(CommandBytes, OfARangeTransaction) {
  const Range range{"a", "b"};
  RangeTransaction nested;
  nested.When(Compare::Number("n", Relation::kGreaterOrEqual, 3)).Then(Change::Increment("n", 1));
  RangeTransaction transaction;
  transaction.When(RangeCompare::Count(range, Relation::kLessOrEqual, 2))
      .When(RangeCompare::Version("k", Relation::kGreaterOrEqual, 1))
      .When(RangeCompare::UnchangedSince(range, 3))
      .When(Compare::Value("k", Relation::kNotEqual, "v"))
      .Then(RangePut{"k", "v"}.Lease(7))
      .Then(RangeDelete{range}.ReturnPrevious())
      .Otherwise(RangeRead{.keys = range, .limit = 2})
      .Otherwise(nested);
  EXPECT_EQ(Sent(client_.ExecuteRange(transaction, Keyed())),
            "aa01750a0c0a060a0161120162100440020a090a030a016b100528010a0a0a060a01611201624803"
            "0a0c0a030a016b10013a01765801120a0a080a016b1201762007120c120a0a060a01611201621001"
            "1a0c1a0a0a060a016112016210021a1822160a090a030a016e1005500612090a070a016e50015802"
            "8a020c0a01691179ac72fa26e7226a");
}

TEST_F(CommandBytes, OfLeases) {
  EXPECT_EQ(Sent(client_.GrantLease(5s, Keyed())),
            "ca010510c096b1028a020c0a016911a01537ddf1ef4d7b");
  EXPECT_EQ(Sent(client_.RenewLease(7, Keyed())), "d201020807");
  EXPECT_EQ(Sent(client_.RevokeLease(7, Keyed())), "da010208078a020c0a0169112bd37d8eff361d23");
}

TEST_F(CommandBytes, OfASession) {
  const Result<Session> session = client_.OpenSession({.ttl = 1h});
  EXPECT_EQ(Sent(session), "42060880c8ceb40d");
  EXPECT_EQ(Sent(client_.Put("k", "v", Keyed().Session(session.value()).Attach())),
            "0a080a016b12017620018a020c0a0169114ab4bf2383fb5f78721108091001180129000000000000"
            "00003801");
  EXPECT_EQ(Sent(client_.CloseSession(*session)), "520b0809110000000000000000");
}

TEST_F(CommandBytes, OfAdministration) {
  EXPECT_EQ(Sent(client_.EnableHistory({.prefix = "h/"})), "b201040a02682f");
  EXPECT_EQ(Sent(client_.CompactHistory(std::uint64_t{3})), "ba01020803");
  EXPECT_EQ(Sent(client_.DisableHistory()), "b201021001");
  EXPECT_EQ(Sent(client_.ChangeAccess({.removed_users = {"u"}})), "8a0103220175");
  EXPECT_EQ(Sent(client_.RevokeSessions({.ids = {9}})), "9a01030a0109");
  EXPECT_EQ(Sent(client_.StartVerification({"a", "b"})), "9201060a0161120162");
  EXPECT_EQ(Sent(client_.ExpectBackups(1h)), "ea01061080c8ceb40d");
  EXPECT_EQ(Sent(client_.ChangeGlobal({.add = "g/"})), "9202040a02672f");
}

}  // namespace
}  // namespace quorate::command_bytes_test
