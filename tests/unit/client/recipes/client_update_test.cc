// Update when the reply to its write is lost.
#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <string>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_update_test {
namespace {

using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::Success;

// The first write loses its connection. Later writes succeed unless `conflict` is set.
struct LostUpdate : ::testing::Test {
  Result<UpdateReply> Run(std::uint64_t revision, bool conflict) {
    const FakeNode node({}, [&](FakeSession& session, const FakeRequest& request) {
      wire::ReplyHeader header = Success(1, 9);
      header.set_found(revision != 0);
      header.set_mod_index(revision);
      if (request.type != wire::FrameType::kWrite) return session.Reply(request, header);
      EXPECT_EQ(request.command().compare_and_set().mod_index(), revision);
      if (++writes == 1) return session.Close();
      conflict ? session.Refuse(request, wire::COMPARE_FAILED) : session.Reply(request, header);
    });
    return Client(At({node.address()})).Update("k", [&](const auto& /*old*/) {
      ++computed;
      return "new";
    });
  }

  std::atomic<int> writes = 0;
  int computed = 0;
};

TEST_F(LostUpdate, IsResentForTheSameRevision) {
  EXPECT_TRUE(Run(7, /*conflict=*/false));
  EXPECT_EQ(writes, 2);
  EXPECT_EQ(computed, 1);
}

TEST_F(LostUpdate, IsNotComputedAgainAfterAConflictThatMayBeItsOwn) {
  EXPECT_TRUE(Run(7, /*conflict=*/true).error().maybe_applied());
  EXPECT_EQ(computed, 1);
}

TEST_F(LostUpdate, IsNotResentForAnAbsentKey) {
  EXPECT_TRUE(Run(0, /*conflict=*/false).error().maybe_applied());
  EXPECT_EQ(writes, 1);
}

}  // namespace
}  // namespace quorate::client_update_test
