// The portability header. This file is built twice: with the Linux calls, and with the fallbacks.
#include "client/common/portability.h"

#include <gtest/gtest.h>

#include <array>
#include <fstream>

#include "client/common/scratch_directory.h"
#include "client/types/boot_clock.h"

namespace quorate::portability::portability_test {
namespace {

class PortableSockets : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(OpenSocketPair(ends_), 0); }
  void TearDown() override {
    for (const int end : ends_) ::close(end);
  }

  int ends_[2] = {-1, -1};
};

TEST_F(PortableSockets, AreNotInherited) {
  const int single = OpenSocket(AF_INET);
  for (const int socket : {ends_[0], ends_[1], single}) {
    EXPECT_EQ(::fcntl(socket, F_GETFD), FD_CLOEXEC);
  }
  ::close(single);
}

TEST_F(PortableSockets, TransferAndPeek) {
  ASSERT_EQ(TrySend(ends_[0], "ab", 2), 2);
  std::string received(2, '\0');
  EXPECT_EQ(TryReceive(ends_[1], received.data(), 1, MSG_PEEK), 1);
  EXPECT_EQ(TryReceive(ends_[1], received.data(), 2), 2);
  EXPECT_EQ(received, "ab");
}

TEST_F(PortableSockets, NeverBlock) {
  std::array<char, 4096> bytes{};
  EXPECT_EQ(TryReceive(ends_[1], bytes.data(), bytes.size()), -1);
  EXPECT_EQ(errno, EAGAIN);
  while (TrySend(ends_[0], bytes.data(), bytes.size()) > 0) continue;
  EXPECT_EQ(errno, EAGAIN);
}

TEST_F(PortableSockets, RaiseNoSigpipe) {
  ::shutdown(ends_[1], SHUT_RDWR);
  EXPECT_EQ(TrySend(ends_[0], "a", 1), -1);
  EXPECT_EQ(errno, EPIPE);
}

TEST(Portability, TheMacroSelectsTheClock) {
#ifdef QUORATE_POSIX_ONLY
  EXPECT_EQ(kBootClock, CLOCK_MONOTONIC);
#else
  EXPECT_EQ(kBootClock, CLOCK_BOOTTIME);
#endif
  // Real time: any reading is later than the boot.
  EXPECT_GT(internal::BootClock::now(), internal::BootTime());
}

TEST(Portability, RecognizesIpv4Addresses) {
  for (const char* valid : {"10.0.0.1", "127.1", "0.0.0.0", "255.255.255.255"}) {
    EXPECT_TRUE(IsIpv4Address(valid)) << valid;
  }
  for (const char* invalid : {"", "10.0.0.256", "1.2.3.4.5", "1..2"}) {
    EXPECT_FALSE(IsIpv4Address(invalid)) << invalid;
  }
}

TEST(Portability, EntropyFillsTheWholeBuffer) {
  std::string first(kMaxEntropyBytes, '\0');
  std::string second = first;
  ASSERT_EQ(GetEntropy(first.data(), first.size()), 0);
  ASSERT_EQ(GetEntropy(second.data(), second.size()), 0);
  EXPECT_NE(first.substr(kMaxEntropyBytes - 16), second.substr(kMaxEntropyBytes - 16));
}

TEST(Portability, ListsTheEnvironment) {
  ::setenv("PORTABILITY_TEST", "1", 1);
  char** variable = Environment();
  while (*variable != nullptr && std::string_view(*variable) != "PORTABILITY_TEST=1") ++variable;
  EXPECT_NE(*variable, nullptr);
}

TEST(Portability, AChildInheritsOnlyTheStandardDescriptors) {
  const auto directory = ScratchDirectory::Create("quorate-portability");
  ASSERT_TRUE(directory) << directory.error();
  const std::string output = (*directory)->path() + "/output";
  const int inheritable = ::fcntl(STDERR_FILENO, F_DUPFD, 100);
  ASSERT_GE(inheritable, 0);
  const std::string script =
      "[ -e /proc/self/fd/" + std::to_string(inheritable) + " ] && echo open || echo closed";
  const auto child = SpawnProcess({.arguments = {"/bin/sh", "-c", script}, .output = output});
  ::close(inheritable);
  ASSERT_TRUE(child);
  ReapProcess(*child);
  std::string state;
  std::ifstream(output) >> state;
  EXPECT_EQ(state, "closed");
}

}  // namespace
}  // namespace quorate::portability::portability_test
