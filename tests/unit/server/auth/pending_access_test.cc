// Permissions that a node must not use yet, passwords, and replies to users who may not read.
#include "src/server/auth/pending_access.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/tls/password.h"
#include "src/server/auth/password_authenticator.h"
#include "src/server/auth/redaction.h"
#include "storage/state/access/access_control.h"

namespace quorate::server::pending_access_test {
namespace {

// The user "shop" may write everything, and read below "open/".
storage::AccessPolicy ShopAccess() {
  storage::AccessPolicy access;
  access.enforced = true;
  access.users["shop"].add_roles("clerk");
  access.roles["clerk"].add_grants()->set_write(true);
  wire::Grant& open = *access.roles["clerk"].add_grants();
  open.set_prefix("open/");
  open.set_read(true);
  return access;
}

class PendingAccessTest : public testing::Test {
 protected:
  void Append(raft::Term term, const std::string& command) {
    log_.Append({term, log_.last() + 1, raft::EntryKind::kCommand, Bytes::Copy(command)});
  }
  static std::string RemoveUser(const std::string& name) {
    wire::Command command;
    command.mutable_change_access()->add_removed_users(name);
    return command.SerializeAsString();
  }
  bool Affects(const char* user, raft::Index applied = 0) {
    pending_.Update(log_, applied);
    return pending_.Affects(user, &access_);
  }

  storage::AccessPolicy access_ = ShopAccess();
  raft::Log log_{raft::LogContents{}};
  PendingAccess pending_{raft::Position{}};
};

TEST_F(PendingAccessTest, ChangeAffectsItsUserUntilItIsApplied) {
  wire::Command put;
  put.mutable_put()->set_value(RemoveUser("shop"));
  Append(1, put.SerializeAsString());
  EXPECT_FALSE(Affects("shop"));
  Append(1, RemoveUser("shop"));
  EXPECT_TRUE(Affects("shop", 1));
  EXPECT_FALSE(Affects("other", 1));
  EXPECT_FALSE(Affects("shop", 2));
  EXPECT_TRUE(pending_.empty());
}

TEST_F(PendingAccessTest, RolesAffectTheirUsersAndEnforcementAffectsEveryone) {
  wire::Command command;
  command.mutable_session()->set_id(7);  // encoded before the operation
  command.mutable_change_access()->add_roles()->set_name("clerk");
  Append(1, command.SerializeAsString());
  EXPECT_TRUE(Affects("shop"));
  EXPECT_FALSE(Affects(""));
  command.mutable_change_access()->set_enforced(true);
  Append(1, command.SerializeAsString());
  EXPECT_TRUE(Affects(""));
}

TEST_F(PendingAccessTest, FollowsAReplacedTail) {
  Append(1, RemoveUser("shop"));
  Append(1, "");
  EXPECT_TRUE(Affects("shop"));
  log_.Truncate(1);
  Append(2, RemoveUser("other"));
  EXPECT_FALSE(Affects("shop"));
  EXPECT_TRUE(Affects("other"));
}

TEST_F(PendingAccessTest, ParsesACommandThatTheFieldCursorCannotRead) {
  const std::string group = "\xa3\x06\xa4\x06";  // an empty group in the unknown field 100
  const std::string change = RemoveUser("shop");
  Append(1, group);
  Append(1, change.substr(0, change.size() - 1));
  EXPECT_FALSE(Affects("shop"));
  EXPECT_TRUE(pending_.empty());
  Append(1, group + change);
  EXPECT_TRUE(Affects("shop"));
  EXPECT_FALSE(Affects("other"));
}

class Passwords : public ::testing::Test {
 protected:
  Passwords() {
    user_.set_salt("0123456789abcdef");
    user_.set_hash(tls::HashPassword("right", user_.salt()));
  }

  // Users whose name starts with "real" exist. The outcome is appended to `outcomes_`.
  void Start(const std::string& name, const std::string& password, const std::string& host) {
    passwords_.Authenticate(name.starts_with("real") || all_exist_ ? &user_ : nullptr,
                            {.user = name, .password = password, .host = host},
                            [this](const Validation<wire::Error>& result) {
                              outcomes_.push_back(result ? "accepted" : result.error().message());
                            });
  }
  void AwaitOutcomes(std::size_t count) {
    while (outcomes_.size() < count) io_.run_one();
  }
  // Returns the outcome that arrives next.
  std::string Try(const std::string& name, const std::string& password,
                  const std::string& host = "here") {
    outcomes_.clear();
    Start(name, password, host);
    AwaitOutcomes(1);
    return outcomes_.front();
  }
  // Counts the hashes of wrong passwords that precede the right one. One has already begun.
  void ExpectToOvertake(const std::string& name, const std::string& host) {
    outcomes_.clear();  // of the attempts that did not fit into the queue
    Start(name, "right", host);
    const auto is_hashed = [](const std::string& outcome) {
      return outcome.find("for user real") != std::string::npos;
    };
    while (std::ranges::count(outcomes_, "accepted") == 0) {
      ASSERT_LE(std::ranges::count_if(outcomes_, is_hashed), 1);
      io_.run_one();
    }
  }
  static bool IsLockout(const std::string& outcome) {
    return outcome.ends_with("Retry in a minute");
  }

  boost::asio::io_context io_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  wire::User user_;
  bool all_exist_ = false;
  std::vector<std::string> outcomes_;
  raft::Time now_{0};  // advances with each reading, which orders the attempts
  PasswordAuthenticator passwords_{io_, [this] { return ++now_; }};
};

TEST_F(Passwords, AnAttemptLeavesTheQueueAfterFiveSeconds) {
  Start("real-hashed", "right", "here");
  Start("real-expired", "right", "here");
  now_ += std::chrono::seconds(1);
  Start("real-recent", "right", "here");
  now_ += std::chrono::milliseconds(4'500);
  AwaitOutcomes(3);
  EXPECT_TRUE(outcomes_.front().starts_with("too many concurrent")) << outcomes_.front();
  EXPECT_EQ(std::ranges::count(outcomes_, "accepted"), 2);
}

TEST_F(Passwords, ALockoutEndsWhenTheNodeLearnsTheUser) {
  for (int i = 0; i < 10; ++i) Start("sensor", "guess" + std::to_string(i), "here");
  EXPECT_TRUE(IsLockout(Try("sensor", "right")));
  all_exist_ = true;
  outcomes_.clear();
  Start("sensor", "right", "here");
  while (std::ranges::count(outcomes_, "accepted") == 0) {
    ASSERT_TRUE(std::ranges::none_of(outcomes_, IsLockout));
    io_.run_one();
  }
}

TEST_F(Passwords, RepeatedPasswordsLockNobodyOut) {
  for (int i = 0; i < 60; ++i) Start("real", "old" + std::to_string(i % 3), "here");
  AwaitOutcomes(60);
  for (int i = 0; i < 60; ++i) Start("real", "old" + std::to_string(i % 3), "here");
  ASSERT_EQ(outcomes_.size(), 120U) << "a password that is known to be wrong is not hashed again";
  EXPECT_EQ(std::ranges::count(outcomes_, outcomes_.front()), 120);
  EXPECT_TRUE(outcomes_.front().ends_with("wrong password"));
  EXPECT_EQ(Try("real", "right"), "accepted");
}

TEST_F(Passwords, AWrongPasswordMayBecomeRight) {
  EXPECT_NE(Try("real", "next"), "accepted");
  EXPECT_EQ(Try("real", "right"), "accepted");
  user_.set_hash(tls::HashPassword("next", user_.salt()));
  EXPECT_EQ(Try("real", "next"), "accepted");
  EXPECT_NE(Try("real", "right"), "accepted");
}

TEST_F(Passwords, GuessesCountBeforeTheyAreHashed) {
  EXPECT_EQ(Try("real", "right"), "accepted");
  for (int i = 0; i < 10; ++i) Start("real", "guess" + std::to_string(i), "here");
  for (int i = 0; i < 10'000; ++i) Start("invented" + std::to_string(i), "guess", "here");
  EXPECT_TRUE(IsLockout(Try("real", "right")));
  EXPECT_EQ(Try("real", "right", "elsewhere"), "accepted");
}

TEST_F(Passwords, ARightPasswordOvertakesAFlood) {
  for (int i = 0; i < 300; ++i) {
    const std::string number = std::to_string(i);
    Start("invented" + number, "guess", "here");
    Start("real" + std::to_string(i / 10), "guess" + number, "here");
    Start("real-target", "guess" + number, "host" + number);
  }
  ExpectToOvertake("real-bystander", "here");
}

TEST_F(Passwords, AQuietUserAtABusyHostOvertakesGuessesFromOtherHosts) {
  for (int i = 0; i < 30; ++i) {
    Start("real" + std::to_string(i % 6), "guess" + std::to_string(i), i < 24 ? "here" : "there");
  }
  ExpectToOvertake("real-bystander", "here");
}

TEST(GuessLimiterTest, AWindowEndsButAWrongPasswordThatIsRepeatedStaysKnown) {
  GuessLimiter limiter;
  const GuessLimiter::Guess stale{"here", "old"};
  const raft::Time start{1};
  limiter.RememberWrong(stale);
  for (int i = 0; i < 10; ++i) limiter.Count({"here", std::to_string(i)}, start);
  EXPECT_TRUE(limiter.IsLockedOut({"here", "new"}, start + GuessLimiter::kWindow / 2));
  EXPECT_FALSE(limiter.IsLockedOut({"here", "9"}, start));
  EXPECT_FALSE(limiter.IsLockedOut({"here", "new"}, start + GuessLimiter::kWindow));
  EXPECT_EQ(limiter.Count({"here", "new"}, start + GuessLimiter::kWindow), 1U);
  for (int i = 0; i < 10'000; ++i) {
    limiter.RememberWrong({"here", std::to_string(i)});
    if (i % 1'000 == 0) limiter.IsKnownWrong(stale);
  }
  EXPECT_TRUE(limiter.IsKnownWrong(stale));
  EXPECT_FALSE(limiter.IsKnownWrong({"here", "0"})) << "the memory is bounded";
}

TEST(Redaction, ResumeNamesOnlyReadableKeys) {
  const auto resume = [](const std::string& key, const std::string& first) {
    wire::WriteResult result;
    result.set_resume(key);
    EXPECT_TRUE(result.ParseFromString(
        RedactResumeKey(ShopAccess(), "shop", result.SerializeAsString(), first)));
    return result.resume();
  };
  EXPECT_EQ(resume("open/b", "open/"), "open/b");
  EXPECT_EQ(resume("secret/b", "secret/"), "secret/");
  EXPECT_EQ(resume("secret/b", ""), std::string(1, '\0'));
  EXPECT_EQ(resume("", "secret/"), "");
}

TEST(Redaction, LengthsNeedReadAccessInBothBranches) {
  wire::Command command;
  command.set_user("shop");
  command.mutable_transaction()->add_then()->mutable_append()->set_key("open/a");
  EXPECT_TRUE(MayReadAppendedKeys(ShopAccess(), command));
  command.mutable_transaction()->add_otherwise()->mutable_append()->set_key("secret/a");
  EXPECT_FALSE(MayReadAppendedKeys(ShopAccess(), command));
}

}  // namespace
}  // namespace quorate::server::pending_access_test
