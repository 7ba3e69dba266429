// The handshake rejects the nodes of releases that are too old.
#include "client/net/node_release.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "client/net/node_table.h"
#include "raft/types.h"
#include "tests/support/client_test_util.h"

namespace quorate::internal::node_release_test {
namespace {

using testing::At;
using testing::FakeNode;
using testing::KeyValueScript;

static_assert(kMinNodeFeatureVersion == raft::kMinFeatureVersion);

constexpr std::uint32_t kTooOld = kMinNodeFeatureVersion - 1;

void ExpectTooOld(const Error& error, const FakeNode& node) {
  EXPECT_EQ(error.code, ErrorCode::kUnsupported) << error.detail;
  EXPECT_EQ(error.cause, ErrorCause::kFeatureVersion);
  const std::string advice = node.address() + " runs a release before 0.22.0: upgrade the node";
  EXPECT_NE(error.detail.find(advice), std::string::npos) << error.detail;
}

TEST(NodeRelease, AnOlderNodeReceivesNoRequest) {
  // These are the handshakes of 0.21.0, of 0.19.0 and of the first releases.
  for (const std::uint32_t features : {22U, 21U, 0U}) {
    const FakeNode node({.feature_version = features}, KeyValueScript(1));
    Client client(At({node.address()}));
    const Error error = client.Put("k", "v").error();
    ExpectTooOld(error, node);
    EXPECT_FALSE(error.maybe_applied());
    ExpectTooOld(client.Get("k", {.level = kEventual}).error(), node);
    ExpectTooOld(client.Status(node.address()).error(), node);
    EXPECT_EQ(node.requests(), 0);
  }
}

// A program that was linked with the node's own release may have used the key.
TEST(NodeRelease, TheRejectionSaysNothingAboutEarlierCallsWithTheKey) {
  const FakeNode node({.feature_version = kTooOld}, KeyValueScript(1));
  const Error error = Client(At({node.address()})).Put("k", "v", {.idempotency_key = "a"}).error();
  ExpectTooOld(error, node);
  EXPECT_TRUE(error.earlier_call_unknown);
}

TEST(NodeRelease, TheOtherNodesAreTried) {
  const FakeNode old({.id = 1, .feature_version = kTooOld}, KeyValueScript(1));
  const FakeNode current({.id = 2}, KeyValueScript(2));
  for (int i = 0; i < 8; ++i) {  // the first node is chosen at random
    Client client(At({old.address(), current.address()}));
    EXPECT_TRUE(client.Put("k", "v"));
    EXPECT_TRUE(client.Get("k", {.level = kEventual}));
  }
  EXPECT_EQ(old.requests(), 0);
}

TEST(NodeRelease, TheClustersVersionAndALaterReleaseAreAccepted) {
  for (const std::uint32_t cluster : {0U, 1U, 14U, 21U, 99U}) {
    const FakeNode node({.feature_version = 99, .cluster_feature_version = cluster},
                        KeyValueScript(1));
    EXPECT_TRUE(Client(At({node.address()})).Put("k", "v", {.idempotency_key = "a"})) << cluster;
  }
}

TEST(NodeRelease, ANewFormWaitsForTheClustersVersion) {
  constexpr std::uint32_t kNext = kMinNodeFeatureVersion + 1;
  Node node;
  node.cluster_feature_version = kNext - 1;
  EXPECT_FALSE(node.ClusterSupports<kNext>());
  node.cluster_feature_version = kNext;
  EXPECT_TRUE(node.ClusterSupports<kNext>());
}

}  // namespace
}  // namespace quorate::internal::node_release_test
