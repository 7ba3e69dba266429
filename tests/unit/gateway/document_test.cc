// The memory of the documents that both HTTP ports serve.
#include "src/gateway/sharing/document.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::gateway::document_test {
namespace {

struct DocumentWithFullPool : ::testing::Test {
  void Request(std::size_t bytes) {
    HttpRequest request;
    request.account = load.NewAccount();
    SendDocument(
        loop, request,
        [bytes](const HttpReplyCallback& done) { done({.body = std::string(bytes, 'x')}); },
        [this](HttpReply reply) { replies.push_back(std::move(reply)); }, &load);
    loop.restart();
    loop.poll();
  }

  boost::asio::io_context loop;
  HttpLoad load{
      .pools = {std::make_shared<memory::Pool>(32 << 20), std::make_shared<memory::Pool>(1 << 20)}};
  memory::Charge others{load.NewAccount(), 32 << 20};
  std::vector<HttpReply> replies;
};

TEST_F(DocumentWithFullPool, UsesTheReserveAndThenWaits) {
  for (int i = 0; i < 30; ++i) Request(100'000);
  EXPECT_EQ(replies.size(), 10U);
  others = {};
  while (replies.size() < 30) ASSERT_GT(loop.run_one(), 0U);
  ASSERT_EQ(replies.size(), 30U);
  for (const HttpReply& reply : replies) EXPECT_EQ(reply.reserved.bytes(), 100'000U);
  replies.clear();
  EXPECT_EQ(load.pools.clients->used() + load.pools.reserve->used(), 0U);
}

TEST_F(DocumentWithFullPool, NeedsNoMemoryIfItIsShort) {
  const memory::Charge reserve(load.NewReserveAccount(), 1 << 20);
  Request(100);
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_EQ(replies.front().status, 200U);
}

}  // namespace
}  // namespace quorate::gateway::document_test
