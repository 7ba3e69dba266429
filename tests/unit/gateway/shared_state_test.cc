// The state that the threads of a port share.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "src/gateway/clients/logins.h"
#include "src/gateway/message/port_count.h"
#include "src/gateway/message/shared_objects.h"

namespace quorate::gateway::shared_state_test {
namespace {

TEST(SharedObjects, AnObjectLivesAsLongAsAnyThreadHoldsIt) {
  SharedObjects shared;
  auto first = shared.Get<int>("name", 1);
  EXPECT_EQ(shared.Get<int>("name", 2), first);
  EXPECT_EQ(*shared.Get<int>("other", 3), 3);
  EXPECT_EQ(*shared.Get<std::string>("name"), "");
  first = nullptr;
  EXPECT_EQ(*shared.Get<int>("name", 4), 4);
}

TEST(PortCount, OtherThreadsSeeLessThanOneStepTooFewAndNeverTooMany) {
  PortCount one;
  one.SetStep(8);
  const PortCount other = one;
  const auto check = [&](std::size_t count) {
    EXPECT_EQ(one.total(), count);
    EXPECT_EQ(other.total(), count / 8 * 8);
  };
  for (std::size_t count = 1; count <= 20; ++count) {
    one += 1;
    check(count);
  }
  for (std::size_t count = 20; count > 0; --count) {
    one -= 1;
    check(count - 1);
  }
}

class SharedLogins : public testing::Test {
 protected:
  const Logins::Key right_{"anna", "right", ""};
  const Logins::Key wrong_{"anna", "wrong", ""};
  const Logins::Address home_ = boost::asio::ip::make_address("192.0.2.1");
  const Logins::Address away_ = boost::asio::ip::make_address("192.0.2.2");
  const Logins::Clock::time_point now_{};
  Logins logins_;
};

TEST_F(SharedLogins, AWrongGuessAffectsOnlyAddressesThatHaveNotPresentedThePassword) {
  logins_.Remember(right_, home_);
  for (const Logins::Address& from : {home_, away_}) {
    logins_.BeginCheck(wrong_, from, now_);
    logins_.EndCheck(wrong_, from, /*accepted=*/false);
  }
  EXPECT_TRUE(logins_.Admit(right_, home_, now_));
  EXPECT_FALSE(logins_.Admit(right_, away_, now_));
  EXPECT_TRUE(logins_.Admit(right_, away_, now_ + std::chrono::minutes(1)));
  logins_.Forget(right_);
  EXPECT_FALSE(logins_.Admit(right_, home_, now_));
}

TEST_F(SharedLogins, APasswordStaysVerifiedUntilTheLastThreadRemovesItsClient) {
  logins_.AddClient(right_);
  logins_.Remember(right_, home_);
  logins_.AddClient(right_);
  logins_.RemoveClient(right_);
  EXPECT_TRUE(logins_.IsVerified(right_, home_));
  logins_.RemoveClient(right_);
  EXPECT_FALSE(logins_.IsVerified(right_, home_));
}

TEST_F(SharedLogins, TwoThreadsThatCheckTheRightPasswordLeaveNoGuess) {
  logins_.BeginCheck(right_, away_, now_);
  logins_.BeginCheck(right_, away_, now_);
  logins_.EndCheck(right_, away_, /*accepted=*/true);
  logins_.EndCheck(right_, away_, /*accepted=*/true);
  logins_.Remember(right_, home_);
  EXPECT_TRUE(logins_.Admit(right_, away_, now_));
}

}  // namespace
}  // namespace quorate::gateway::shared_state_test
