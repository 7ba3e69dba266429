// The lookups use a numeric address, so no name server is involved. The server's host_names_test.cc
// covers slow and unavailable name servers.
#include "client/common/dns_lookup.h"

#include <gtest/gtest.h>

namespace quorate::dns_lookup_test {
namespace {

// The lookup's result is in the loop's queue by the time Start() returns.
std::thread RunToCompletion(std::function<void()> main) {
  std::thread(std::move(main)).join();
  return std::thread([] {});
}

TEST(DnsLookup, CallsBackOnTheLoop) {
  boost::asio::io_context loop;
  const auto lookup = std::make_shared<DnsLookup>(loop.get_executor(), RunToCompletion);
  DnsLookup::Endpoints found;
  lookup->Start({"127.0.0.1", 7001},
                [&](boost::system::error_code error, DnsLookup::Endpoints endpoints) {
                  EXPECT_FALSE(error);
                  found = std::move(endpoints);
                });
  EXPECT_TRUE(found.empty());
  loop.run();
  EXPECT_EQ(found, (DnsLookup::Endpoints{{boost::asio::ip::address_v4::loopback(), 7001}}));
}

TEST(DnsLookup, CancelDestroysTheCallbackEvenIfTheResultIsQueued) {
  boost::asio::io_context loop;
  const auto lookup = std::make_shared<DnsLookup>(loop.get_executor(), RunToCompletion);
  const auto calls = std::make_shared<int>(0);
  lookup->Start({"127.0.0.1", 7001}, [calls](const auto&, const auto&) { ++*calls; });
  lookup->Cancel();
  EXPECT_EQ(calls.use_count(), 1);
  loop.run();
  EXPECT_EQ(*calls, 0);
}

TEST(DnsLookup, ACancelledLookupDoesNotUseTheLoop) {
  static std::function<void()> delayed;
  boost::asio::io_context loop;
  const auto lookup =
      std::make_shared<DnsLookup>(loop.get_executor(), [](std::function<void()> main) {
        delayed = std::move(main);
        return std::thread([] {});
      });
  lookup->Start({"127.0.0.1", 7001}, [](const auto&, const auto&) {});
  lookup->Cancel();
  std::exchange(delayed, nullptr)();
  EXPECT_EQ(loop.run(), 0U);
}

}  // namespace
}  // namespace quorate::dns_lookup_test
