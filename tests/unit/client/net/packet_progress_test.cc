// Which of the kernel's TCP counters show that a transfer advances.
#include "client/net/packet_progress.h"

#include <gtest/gtest.h>

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>

namespace quorate::internal::packet_progress_test {
namespace {

using portability::TcpCounters;

bool Advances(const TcpCounters& before, const TcpCounters& after) {
  PacketProgress progress;
  EXPECT_FALSE(progress.Advanced(before));
  return progress.Advanced(after);
}

TEST(PacketProgress, PacketsBehindALostOneCountInBothDirections) {
  EXPECT_TRUE(Advances({.received_out_of_order = 1}, {.received_out_of_order = 2}));
  EXPECT_TRUE(Advances({.packets_past_loss = 1}, {.packets_past_loss = 2}));
  EXPECT_FALSE(Advances({.packets_past_loss = 2}, {.packets_past_loss = 2}));
}

TEST(PacketProgress, AcknowledgementsDoNotCount) {
  EXPECT_FALSE(Advances({.unsent_bytes = 9}, {.acknowledged_bytes = 9}));
}

TEST(PacketProgress, APacketThatWasReadDoesNotCountAgain) {
  PacketProgress progress;
  progress.Advanced({});
  progress.Reset();
  EXPECT_FALSE(progress.Advanced({.received_bytes = 1}));
}

TEST(PacketProgress, TheKernelCountsAnExchange) {
  namespace asio = boost::asio;
  asio::io_context loop;
  asio::ip::tcp::acceptor acceptor(loop, {asio::ip::address_v4::loopback(), 0});
  asio::ip::tcp::socket client(loop);
  client.connect(acceptor.local_endpoint());
  auto server = acceptor.accept();
  const TcpCounters before = portability::ReadTcpCounters(client.native_handle());
  std::array<char, 100> bytes{};
  client.send(asio::buffer(bytes));
  asio::read(server, asio::buffer(bytes));
  server.send(asio::buffer(bytes));
  asio::read(client, asio::buffer(bytes));
  const TcpCounters after = portability::ReadTcpCounters(client.native_handle());
  EXPECT_EQ(after.acknowledged_bytes - before.acknowledged_bytes, bytes.size());
  EXPECT_EQ(after.received_bytes - before.received_bytes, bytes.size());
  EXPECT_EQ(after.unsent_bytes, 0U);
}

}  // namespace
}  // namespace quorate::internal::packet_progress_test
