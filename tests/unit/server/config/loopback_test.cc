#include "src/format/loopback.h"

#include <gtest/gtest.h>

namespace quorate::loopback_test {
namespace {

TEST(Loopback, IsALoopbackAddressOrLocalhost) {
  for (const char* host : {"127.0.0.1", "127.8.9.10", "::1", "0:0:0:0:0:0:0:1", "localhost"}) {
    EXPECT_TRUE(IsLoopback({host, 7001})) << host;
  }
  for (const char* host : {"127.example.com", "localhost.example.com", "10.0.0.1", "::", ""}) {
    EXPECT_FALSE(IsLoopback({host, 7001})) << host;
  }
}

}  // namespace
}  // namespace quorate::loopback_test
