#include "src/server/net/handshake_order.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace quorate::server::handshake_order_test {
namespace {

// Capitals have begun, and digits are abandoned.
std::string Order(std::string_view steps) {
  HandshakeOrder<char> order;
  for (const char step : steps) order.Add(step, step >= 'A' && step <= 'Z');
  std::string taken;
  while (!order.empty()) taken += order.Take([](char step) { return step <= '9'; });
  return taken;
}

TEST(HandshakeOrder, BegunHandshakesPrecedeTheNewest) {
  EXPECT_EQ(Order("aBcDe"), "BDeca");
}

TEST(HandshakeOrder, TheOldestDoesNotStarve) {
  EXPECT_EQ(Order("abcdefghijk"), "kjihgfeadcb");
}

TEST(HandshakeOrder, AbandonedHandshakesLeaveAtOnce) {
  EXPECT_EQ(Order("12ab"), "12ba");
}

}  // namespace
}  // namespace quorate::server::handshake_order_test
