// The limit on the time that a strong read loses at a node that lags.
#include "src/gateway/reads/prompt_confirmer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

namespace quorate::gateway::prompt_confirmer_test {

using enum PromptConfirmer::Target;

class PromptConfirmations : public ::testing::Test {
 protected:
  void Ask(PromptConfirmer::Target target) {
    confirmer_->Confirm(target, PromptConfirmer::Clock::time_point::max(),
                        [this](const auto& proof) { confirmed_.push_back(proof != nullptr); });
  }
  void Answer(std::chrono::microseconds waited = {}) {
    auto proof = std::make_shared<ReadReply>();
    proof->certificate.waited = waited;
    for (const auto& done : std::exchange(asked_, {})) done(proof);
    RunTimers();
  }
  void RunTimers() {
    loop_.restart();
    loop_.run();
  }

  boost::asio::io_context loop_;
  std::vector<PromptConfirmer::Done> asked_;
  std::vector<bool> confirmed_;
  const std::shared_ptr<PromptConfirmer> confirmer_ = std::make_shared<PromptConfirmer>(
      loop_, [this](auto /*expires*/, auto done) { asked_.push_back(std::move(done)); });
};

TEST_F(PromptConfirmations, EveryReadGetsItsProofOnce) {
  for (int read = 0; read < 300; ++read) Ask(read % 2 == 0 ? kAnyNode : kThisNode);
  Answer();
  EXPECT_EQ(confirmed_, std::vector(300, true));
}

TEST_F(PromptConfirmations, OnlyAReadForThisNodeWaitsForAnOverdueConfirmation) {
  Ask(kThisNode);
  Ask(kAnyNode);
  RunTimers();
  EXPECT_EQ(confirmed_, std::vector{false});
  Ask(kAnyNode);
  EXPECT_EQ(confirmed_, (std::vector{false, false}));
  Answer();
  EXPECT_EQ(confirmed_, (std::vector{false, false, true}));
  Ask(kAnyNode);
  Answer();
  EXPECT_EQ(confirmed_, (std::vector{false, false, true, true}));
}

TEST_F(PromptConfirmations, ASlowNodeIsPassedOverForAWhile) {
  Ask(kThisNode);
  Answer(2 * PromptConfirmer::kPatience);
  Ask(kAnyNode);
  EXPECT_TRUE(asked_.empty());
  EXPECT_EQ(confirmed_, (std::vector{true, false}));
}

}  // namespace quorate::gateway::prompt_confirmer_test
