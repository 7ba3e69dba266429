// WriteReply::found is true to the data or unknown, with and without history.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>

#include "quorate/testing.h"
#include "tests/support/client_test_util.h"

namespace quorate::write_found_test {
namespace {

using std::chrono::hours;
using Answers = std::pair<Found, Found>;

constexpr Answers kKnown{Found::kNo, Found::kYes};
constexpr Answers kUnknown{Found::kUnknown, Found::kUnknown};

class WriteFound : public ::testing::Test {
 protected:
  Answers PutTwice(const std::string& key, const WriteOptions& options = {}) {
    const Found first = client.Put(key, "1", options).value().found;
    return {first, client.Put(key, "1", options).value().found};
  }

  testing::Cluster cluster{{.history = HistoryOptions{.prefix = "history/"}}};
  Client& client = cluster.client();
};

TEST_F(WriteFound, APutThatDoesNotReadKnowsOnlyWithHistory) {
  const Session session = client.OpenSession({.ttl = hours(1)}).value();
  EXPECT_EQ(PutTwice("history/plain"), kKnown);
  EXPECT_EQ(PutTwice("plain"), kUnknown);
  EXPECT_EQ(PutTwice("history/attached", {.session = session, .attach = true}), kKnown);
  EXPECT_EQ(PutTwice("attached", {.session = session, .attach = true}), kUnknown);
}

TEST_F(WriteFound, APutThatReadsAlwaysKnows) {
  EXPECT_EQ(PutTwice("previous", {.return_previous = true}), kKnown);
  EXPECT_EQ(PutTwice("ttl", {.ttl = hours(1)}), kKnown);
  EXPECT_EQ(PutTwice("lease", {.lease = client.GrantLease(hours(1)).value().id}), kKnown);
}

TEST_F(WriteFound, ARepeatedReplyDoesNotGuess) {
  EXPECT_EQ(PutTwice("plain", {.idempotency_key = "a"}), kUnknown);
  EXPECT_EQ(PutTwice("history/plain", {.idempotency_key = "b"}),
            Answers(Found::kNo, Found::kUnknown));
  EXPECT_EQ(PutTwice("previous", {.return_previous = true, .idempotency_key = "c"}),
            Answers(Found::kNo, Found::kNo));
}

TEST_F(WriteFound, ATransactionHasNoSingleAnswer) {
  const auto reply = client.Execute({.then = {Change::Put("history/key", "1")}});
  EXPECT_EQ(reply.value().write.found, Found::kUnknown);
}

TEST(WriteFoundField, APlainPutIgnoresTheHeadersGuess) {
  for (const bool guess : {false, true}) {
    wire::ReplyHeader header = testing::Success(1, 5);
    header.set_found(guess);
    testing::FakeNode node({}, testing::Answer(header));
    Client client(testing::At({node.address()}));
    EXPECT_EQ(client.Put("key", "1").value().found, Found::kUnknown);
  }
}

}  // namespace
}  // namespace quorate::write_found_test
