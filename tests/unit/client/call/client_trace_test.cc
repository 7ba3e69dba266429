// Calls as spans of their caller's trace.
#include <gtest/gtest.h>

#include <mutex>
#include <optional>

#include "client/proto/trace_context.h"
#include "quorate/client.h"
#include "tests/support/client_test_util.h"
#include "tests/support/fake_node.h"

namespace quorate::testing::client_trace_test {
namespace {

const std::string kTrace = "0af7651916cd43dd8448eb211c80319c";
const std::string kParent = "b7ad6b7169203331";

std::string Context(const char* flags) {
  return "00-" + kTrace + "-" + kParent + "-" + flags;
}

// A leader that remembers the trace context of the last request.
class Traced : public ::testing::Test {
 protected:
  std::string told() {
    const std::lock_guard lock(mutex_);
    return told_;
  }
  Options WithSpans() {
    Options options{.endpoints = {node_.address()}};
    options.observer.on_span = [this](const CallSpan& span) {
      spans_.push_back(span);
      spans_.back().call = {};
      attempts_ = span.call.attempts;
    };
    return options;
  }

  std::mutex mutex_;
  std::string told_;
  std::vector<CallSpan> spans_;  // read once the client is gone
  int attempts_ = 0;
  FakeNode node_{{}, [this](FakeSession& session, const FakeRequest& request) {
                   wire::RequestHeader header;
                   static_cast<void>(header.ParseFromString(request.header));
                   {
                     const std::lock_guard lock(mutex_);
                     told_ = header.traceparent();
                   }
                   session.Reply(request, Success(1, 7));
                 }};
};

TEST_F(Traced, NodesLearnOfTheCaller) {
  Client client({.endpoints = {node_.address()}});
  ASSERT_TRUE(client.Put("k", "v", WriteOptions().Traceparent(Context("01"))));
  EXPECT_EQ(told(), Context("01"));
  ASSERT_TRUE(client.Put("k", "v"));
  EXPECT_EQ(told(), "");
  ASSERT_TRUE(client.Put("k", "v", {.traceparent = "00-" + kTrace}));
  EXPECT_EQ(told(), "") << "a malformed one counts as none";
}

TEST_F(Traced, CallsThatNameNoneTakeTheClients) {
  Client client(Options().Endpoints({node_.address()}).Traceparent(Context("00")));
  ASSERT_TRUE(client.Put("k", "v"));
  EXPECT_EQ(told(), Context("00"));
  ASSERT_TRUE(client.Put("k", "v", {.traceparent = Context("01")}));
  EXPECT_EQ(told(), Context("01"));
}

TEST_F(Traced, ACallIsASpanBetweenItsCallerAndTheNodes) {
  {
    Client client(WithSpans());
    ASSERT_TRUE(client.Put("k", "v", {.traceparent = Context("01")}));
  }
  ASSERT_EQ(spans_.size(), 1U);
  const CallSpan& span = spans_.front();
  EXPECT_EQ(span.name, "quorate.put");
  EXPECT_EQ(span.trace_id, kTrace);
  EXPECT_EQ(span.parent_id, kParent);
  EXPECT_NE(span.span_id, kParent);
  EXPECT_EQ(told(), "00-" + kTrace + "-" + span.span_id + "-01");
  EXPECT_LE(span.start, span.end);
  EXPECT_EQ(attempts_, 1);
}

TEST_F(Traced, WhatIsNotSampledIsNoSpan) {
  {
    Client client(WithSpans());
    ASSERT_TRUE(client.Put("k", "v", {.traceparent = Context("00")}));
    ASSERT_TRUE(client.Put("k", "v"));
  }
  EXPECT_TRUE(spans_.empty());
}

TEST_F(Traced, ASpanTellsOfRefusals) {
  FakeNode follower({.id = 2}, [this](FakeSession& session, const FakeRequest& request) {
    session.Refuse(request, wire::NOT_LEADER, MakeHint(1, node_.address()));
  });
  {
    Options options = WithSpans();
    options.endpoints = {follower.address()};
    Client client(options);
    ASSERT_TRUE(client.Put("k", "v", {.traceparent = Context("01")}));
  }
  ASSERT_EQ(spans_.size(), 1U);
  ASSERT_EQ(spans_[0].refusals.size(), 1U);
  EXPECT_EQ(spans_[0].refusals[0].node, 2U);
  EXPECT_EQ(spans_[0].refusals[0].code, ErrorCode::kNotLeader);
  EXPECT_EQ(attempts_, 2);
}

}  // namespace
}  // namespace quorate::testing::client_trace_test
