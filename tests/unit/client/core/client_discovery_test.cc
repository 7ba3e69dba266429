// A running client follows the cluster when members are added, moved and removed.
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <map>
#include <mutex>
#include <set>
#include <string>

#include "client/net/node_table.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_discovery_test {
namespace {

using internal::Clock;
using internal::Node;
using internal::NodeTable;
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using Addresses = std::map<std::uint64_t, std::string>;
using AddressSet = std::set<std::string>;

AddressSet Choices(NodeTable& nodes) {
  AddressSet chosen;
  std::uint64_t asked = 0;
  while (const Node* node = nodes.Choose(false, nullptr, internal::TimePoint::max(), asked)) {
    asked |= node->bit();
    chosen.insert(node->address);
  }
  return chosen;
}

TEST(NodeTableUpdate, RemovedMembersAreForgottenAndEndpointsAreTheLastResort) {
  NodeTable nodes({"a:1"}, 1);
  nodes.Update({.addresses = {{1, "a:1"}, {2, "b:1"}}, .as_of = 5});
  nodes.Update({.addresses = {{3, "c:1"}}, .as_of = 9});
  EXPECT_EQ(Choices(nodes), AddressSet({"c:1"}));
  EXPECT_EQ(nodes.FindId(2), nullptr);
  EXPECT_FALSE(nodes.Usable(*nodes.FindAddress("a:1"), Clock::now()));
  EXPECT_EQ(nodes.CountInUse(), 1U);
  nodes.DialFailed(*nodes.FindId(3), {}, Clock::now());
  EXPECT_EQ(Choices(nodes), AddressSet({"a:1", "c:1"}));
}

TEST(NodeTableUpdate, AnOlderOrIncompleteListRemovesNothing) {
  NodeTable nodes({"a:1"}, 1);
  nodes.Update({.addresses = {{1, "a:1"}, {2, "b:1"}}, .as_of = 9});
  nodes.Update({.addresses = {{1, "a:1"}}, .as_of = 5});
  nodes.Update({.addresses = {{1, "a:1"}}, .as_of = 0});
  nodes.Update({.addresses = {{1, "a:1"}, {2, ""}}, .as_of = 10});
  EXPECT_EQ(Choices(nodes), AddressSet({"a:1", "b:1"}));
}

TEST(NodeTableUpdate, AddressesMoveAndPassToNewMembers) {
  NodeTable nodes({"a:1"}, 1);
  nodes.Update({.addresses = {{1, "a:1"}, {2, "b:1"}}, .as_of = 5});
  nodes.Update({.addresses = {{2, "moved:1"}, {3, "a:1"}}, .as_of = 6});
  EXPECT_EQ(Choices(nodes), AddressSet({"a:1", "moved:1"}));
  EXPECT_EQ(nodes.FindId(3)->address, "a:1");
}

TEST(NodeTableUpdate, TheTableDoesNotFillUp) {
  NodeTable nodes({"a:1"}, 1);
  nodes.Update({.addresses = {{1, "a:1"}}, .as_of = 1});
  for (std::uint64_t id = 2; id <= 200; ++id) {
    nodes.Update({.addresses = {{id, "n:" + std::to_string(id)}}, .as_of = id});
  }
  EXPECT_EQ(Choices(nodes), AddressSet({"n:200"}));
  EXPECT_EQ(nodes.nodes().size(), 2U);
}

// Sends a member notice before each reply.
testing::Script Announce(std::uint64_t cluster_id, const Addresses& members) {
  wire::HelloReply notice;
  notice.set_cluster_id(cluster_id);
  notice.set_members_as_of(7);
  for (const auto& [id, address] : members) {
    notice.add_member_ids(id);
    *notice.add_members() = testing::MakeHint(id, address);
  }
  std::string frame;
  wire::AppendFrame(frame, wire::FrameType::kHello, wire::kFlagReply, 0, notice,
                    std::string_view());
  return [frame](FakeSession& session, const FakeRequest& request) {
    session.Raw(frame);
    session.Reply(request, testing::Success(1, 1));
  };
}

// A node that answers requests for the member list, and signals the first one.
struct ListingNode {
  ListingNode(std::uint64_t id, const Addresses& members)
      : node({.id = id, .members = {testing::MakeHint(id, "")}},
             [this, id, members](FakeSession& session, const FakeRequest& request) {
               wire::MemberList list;
               list.set_node_id(id);
               list.set_leader(id);
               for (const auto& [member_id, address] : members) {
                 wire::MemberStatus& member = *list.add_members();
                 member.set_id(member_id);
                 member.set_client_address(address);
               }
               const bool lists = request.type == wire::FrameType::kMembers;
               session.Reply(request, testing::Success(id, 1),
                             lists ? list.SerializeAsString() : "");
               if (lists) std::call_once(once, [this] { asked.set_value(); });
             }) {}
  bool WaitUntilAsked() {
    return asked.get_future().wait_for(std::chrono::seconds(60)) == std::future_status::ready;
  }

  std::once_flag once;
  std::promise<void> asked;
  FakeNode node;
};

bool Knows(Client& client, const std::string& address) {
  return std::ranges::any_of(client.Members(),
                             [&](const Member& member) { return member.address == address; });
}

TEST(ClientDiscovery, AnIdleClientConnectsToAnAnnouncedMember) {
  ListingNode second(2, {});
  FakeNode first({.members = {testing::MakeHint(1, "")}},
                 Announce(42, {{2, second.node.address()}}));
  int observed = 0;
  Options options = At({first.address()});
  options.observer.on_call = [&observed](const CallEvent& /*call*/) { ++observed; };
  Client client(options);
  ASSERT_TRUE(client.Get("k"));
  first.Stop();
  ASSERT_TRUE(second.WaitUntilAsked());
  EXPECT_TRUE(client.Get("k"));
  EXPECT_FALSE(Knows(client, first.address()));
  EXPECT_EQ(observed, 2);
}

TEST(ClientDiscovery, ANoticeOfAnotherClusterIsIgnored) {
  const std::string other = testing::DeadAddress();
  const FakeNode node({}, Announce(43, {{2, other}}));
  Client client(At({node.address()}));
  ASSERT_TRUE(client.Get("k"));
  EXPECT_FALSE(Knows(client, other));
}

TEST(ClientDiscovery, AConnectedNodeIsPolled) {
  const std::string added = testing::DeadAddress();
  ListingNode only(1, {{1, ""}, {2, added}});
  Client client(At({only.node.address()}));
  ASSERT_TRUE(client.Get("k"));
  ASSERT_TRUE(only.WaitUntilAsked());
  ASSERT_TRUE(client.Get("k"));  // its reply follows the list on the connection
  EXPECT_TRUE(Knows(client, added));
  EXPECT_EQ(only.node.connections(), 1);
}

TEST(ClientDiscovery, TheCallersLoopRunsOutOfWorkWhenTheClusterIsGone) {
  ListingNode only(1, {{1, ""}});
  boost::asio::io_context loop;
  Client client(loop, At({only.node.address()}));
  bool watch_failed = false;
  client.AsyncGet("k", {}, [&](const auto& /*reply*/) {
    only.node.Stop();
    client.AsyncNextChanges(Range::Prefix("k"), {},
                            [&](const Result<ChangePage>& page) { watch_failed = !page; });
  });
  loop.run_for(std::chrono::seconds(60));
  EXPECT_TRUE(watch_failed);
  EXPECT_TRUE(loop.stopped());
}

}  // namespace
}  // namespace quorate::client_discovery_test
