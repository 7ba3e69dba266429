// Membership changes and leader transfers, with refusals and lost replies.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_members_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::KeyValueScript;
using testing::MakeHint;
using testing::Refuse;

wire::MembersRequest MembersOf(const FakeRequest& request) {
  wire::MembersRequest members;
  EXPECT_EQ(request.type, wire::FrameType::kMembers);
  EXPECT_TRUE(members.ParseFromString(request.header));
  return members;
}

wire::LeadRequest LeadOf(const FakeRequest& request) {
  wire::LeadRequest lead;
  EXPECT_EQ(request.type, wire::FrameType::kLead);
  EXPECT_TRUE(lead.ParseFromString(request.header));
  return lead;
}

void AnswerMembers(FakeSession& session, const FakeRequest& request, std::uint64_t voter) {
  wire::MemberList list;
  list.set_index(7);
  list.set_leader(1);
  wire::MemberStatus& member = *list.add_members();
  member.set_id(voter);
  member.set_role(wire::MemberStatus::VOTER);
  member.set_heard_us(5);
  session.Reply(request, wire::ReplyHeader(), list.SerializeAsString());
}

void AnswerLead(FakeSession& session, const FakeRequest& request, std::uint64_t leader) {
  wire::Leadership now;
  now.set_node_id(leader);
  now.set_term(8);
  session.Reply(request, wire::ReplyHeader(), now.SerializeAsString());
}

TEST(ClientMembers, SaysWhatIsToChangeAndTakesTheAnswer) {
  FakeNode node({}, [](FakeSession& session, const FakeRequest& request) {
    const wire::MembersRequest asked = MembersOf(request);
    EXPECT_TRUE(asked.force());
    ASSERT_EQ(asked.changes_size(), 2);
    EXPECT_EQ(asked.changes(0).kind(), wire::MemberChange::ADD);
    EXPECT_EQ(asked.changes(0).id(), 4U);
    EXPECT_EQ(asked.changes(0).address(), "10.0.0.4:7101");
    EXPECT_EQ(asked.changes(1).kind(), wire::MemberChange::DEMOTE);
    AnswerMembers(session, request, 4);
  });
  Client client(At({node.address()}));
  const auto now = client.ChangeMembers(
      {MemberChange::Add(4, "10.0.0.4:7101"), MemberChange::Demote(1)}, {.force = true});
  ASSERT_TRUE(now) << now.error().detail;
  EXPECT_EQ(now->index, 7U);
  ASSERT_EQ(now->members.size(), 1U);
  EXPECT_EQ(now->members[0].role, MemberRole::kVoter);
  EXPECT_EQ(now->members[0].next_role, MemberRole::kNone);
  EXPECT_EQ(now->members[0].heard, 5us);
}

TEST(ClientMembers, WhatCannotBeSentIsInvalid) {
  FakeNode node({}, Refuse(wire::INTERNAL));
  Client client(At({node.address()}));
  const auto made = client.ChangeMembers({MemberChange::Add(4, "nowhere")});
  ASSERT_FALSE(made);
  EXPECT_EQ(made.error().code, ErrorCode::kInvalid);
  EXPECT_EQ(node.requests(), 0);
}

TEST(ClientMembers, AChangeThatCannotBeMadeNowIsNotTriedAgain) {
  FakeNode node({}, Refuse(wire::NOT_NOW));
  Client client(At({node.address()}));
  const auto made = client.ChangeMembers({MemberChange::Promote(4)});
  ASSERT_FALSE(made);
  EXPECT_EQ(made.error().code, ErrorCode::kNotNow);
  EXPECT_EQ(made.error().error_class, ErrorClass::kNotExecuted);
  EXPECT_EQ(node.requests(), 1);
}

// Membership changes are idempotent on the node.
TEST(ClientMembers, AChangeWhoseAnswerIsLostIsAskedAgainOfTheNextLeader) {
  std::atomic<int> asked{0};
  FakeNode next({.id = 2}, [&](FakeSession& session, const FakeRequest& request) {
    ++asked;
    EXPECT_EQ(MembersOf(request).changes(0).id(), 1U);
    AnswerMembers(session, request, 2);
  });
  FakeNode first({.id = 1, .members = {MakeHint(2, next.address())}},
                 [](FakeSession& session, const FakeRequest&) { session.Close(); });
  Client client(At({first.address()}));
  const auto made = client.ChangeMembers({MemberChange::Remove(1)});
  ASSERT_TRUE(made) << made.error().detail;
  EXPECT_EQ(asked, 1);
}

TEST(ClientMembers, WhetherAChangeWasMadeIsUnknownIfNobodyAnswers) {
  FakeNode node({}, testing::Silence);
  Client client(At({node.address()}));
  const auto made = client.ChangeMembers({MemberChange::Remove(1)}, {.timeout = 200ms});
  ASSERT_FALSE(made);
  EXPECT_EQ(made.error().error_class, ErrorClass::kUnknown);
  EXPECT_NE(made.error().detail.find("the change may have been made"), std::string::npos)
      << made.error().detail;
  EXPECT_EQ(client.ListMembers({.timeout = 200ms}).error().error_class, ErrorClass::kNotExecuted);
}

TEST(ClientMembers, WritesFollowTheLeaderThatWasMoved) {
  FakeNode next({.id = 2}, KeyValueScript(2));
  FakeNode first({.id = 1, .members = {MakeHint(2, next.address())}},
                 [](FakeSession& session, const FakeRequest& request) {
                   EXPECT_EQ(LeadOf(request).to(), 2U);
                   AnswerLead(session, request, 2);
                 });
  Client client(At({first.address()}));
  const auto moved = client.MoveLeader(2, {.node = 1});
  ASSERT_TRUE(moved) << moved.error().detail;
  EXPECT_EQ(moved->leader, 2U);
  EXPECT_EQ(moved->term, 8U);
  EXPECT_TRUE(client.Put("k", "v"));
  EXPECT_EQ(first.requests(), 1);
}

// Only the leader knows the members' progress.
TEST(ClientMembers, AListThatAnotherThanTheLeaderGaveIsNotAskedOfItAgain) {
  FakeNode leader({.id = 2}, [](FakeSession& session, const FakeRequest& request) {
    AnswerMembers(session, request, 2);
  });
  FakeNode follower({.id = 1}, [&](FakeSession& session, const FakeRequest& request) {
    wire::MemberList list;
    list.set_leader(2);
    list.add_members()->set_id(2);
    list.mutable_members(0)->set_client_address(leader.address());
    session.Reply(request, wire::ReplyHeader(), list.SerializeAsString());
  });
  Client client(At({follower.address()}));
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(client.ListMembers());
  EXPECT_EQ(follower.requests(), 1);
  EXPECT_EQ(leader.requests(), 2);
}

// Otherwise, retrying a transfer to any member after a lost reply would transfer leadership twice.
TEST(ClientMembers, AskedAgainItNamesTheLeaderThatWasAskedFirst) {
  std::atomic<std::uint64_t> from{0};
  FakeNode next({.id = 2}, [&](FakeSession& session, const FakeRequest& request) {
    from = LeadOf(request).from();
    AnswerLead(session, request, 2);
  });
  FakeNode first({.id = 1, .members = {MakeHint(2, next.address())}},
                 [](FakeSession& session, const FakeRequest& request) {
                   EXPECT_EQ(LeadOf(request).from(), 1U);
                   session.Close();
                 });
  Client client(At({first.address()}));
  ASSERT_TRUE(client.MoveLeader());
  EXPECT_EQ(from, 1U);
}

TEST(ClientMembers, ARefusalLeavesNoDoubtWhoIsToHandOver) {
  std::atomic<std::uint64_t> from{0};
  FakeNode leader({.id = 2}, [&](FakeSession& session, const FakeRequest& request) {
    from = LeadOf(request).from();
    AnswerLead(session, request, 3);
  });
  FakeNode follower({.id = 1}, [&](FakeSession& session, const FakeRequest& request) {
    session.Refuse(request, wire::NOT_LEADER, MakeHint(2, leader.address()));
  });
  Client client(At({follower.address()}));
  ASSERT_TRUE(client.MoveLeader());
  EXPECT_EQ(from, 2U);
}

TEST(ClientMembers, CallsCanBeFuturesToo) {
  FakeNode node({}, [](FakeSession& session, const FakeRequest& request) {
    request.type == wire::FrameType::kLead ? AnswerLead(session, request, 1)
                                           : AnswerMembers(session, request, 1);
  });
  Client client(At({node.address()}));
  EXPECT_TRUE(client.AsyncListMembers(boost::asio::use_future).get());
  EXPECT_TRUE(client.AsyncChangeMembers({MemberChange::Demote(2)}, boost::asio::use_future).get());
  EXPECT_TRUE(client.AsyncMoveLeader(1, boost::asio::use_future).get());
}

}  // namespace
}  // namespace quorate::client_members_test
