// The operator procedure for --recover-alone after two of three nodes are lost.
#include <filesystem>

#include "raft/raft.h"
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::server_force_new_cluster_test {
namespace {

class ForceNewClusterFlag : public ::testing::Test {
 protected:
  // Three nodes store "k" and the session-bound key "lock", then shut down cleanly.
  void SetUp() override {
    nodes_ = ClusterOptions(3, directory_.path());
    std::vector<std::unique_ptr<TestServer>> servers;
    servers.reserve(nodes_.size());
    for (const ServerOptions& node : nodes_) servers.push_back(std::make_unique<TestServer>(node));
    const raft::NodeId leader = WaitForLeader(nodes_);
    ASSERT_NE(leader, raft::kNoNode);
    survivor_ = nodes_[leader - 1];
    other_ = nodes_[leader % 3];
    RawClient client(survivor_.client_address.port);
    before_ = client.Hello();
    wire::Command command;
    command.mutable_open_session()->set_ttl_us(wire::kMaxSessionTtlUs);
    session_ = Write(client, command).mod_index();
    command = Attached();
    last_ = Write(client, command).mod_index();
    ASSERT_FALSE(client.Put("k", "v").has_error());
  }

  static wire::ReplyHeader Write(RawClient& client, const wire::Command& command) {
    return client.Call(wire::FrameType::kWrite, wire::RequestHeader(), command.SerializeAsString());
  }
  wire::Command Attached() const {
    wire::Command command;
    command.mutable_put()->set_key("lock");
    command.mutable_put()->set_attach(true);
    command.mutable_session()->set_id(session_);
    command.mutable_session()->set_seq(1);
    command.mutable_session()->set_incarnation(before_.incarnation());
    return command;
  }
  std::string StartupError(const std::string& value) const {
    ServerOptions options = survivor_;
    options.recover_alone = value;
    return TestServer(options).error();
  }
  // The confirmation value that the error message asks for.
  std::string NameOfDirectory() const {
    const std::string error = StartupError("?");
    constexpr std::string_view kFlag = "--recover-alone ";
    return error.substr(error.rfind(kFlag) + kFlag.size());
  }

  TempDir directory_;
  std::vector<ServerOptions> nodes_;
  ServerOptions survivor_;
  ServerOptions other_;
  wire::HelloReply before_;
  std::uint64_t session_ = 0;
  std::uint64_t last_ = 0;
};

TEST_F(ForceNewClusterFlag, GoesOnAsAnotherHistoryOfTheSameCluster) {
  survivor_.recover_alone = NameOfDirectory();
  EXPECT_EQ(survivor_.recover_alone.size(), 8U);
  wire::HelloReply hello;
  for (int start = 1; start <= 2; ++start) {  // the flag may stay in a unit file
    SCOPED_TRACE("start " + std::to_string(start));
    const TestServer alone(survivor_);
    ASSERT_EQ(alone.error(), "");
    ASSERT_EQ(WaitForLeader({survivor_}), survivor_.id);
    RawClient client(survivor_.client_address.port);
    const auto now = client.Hello();
    EXPECT_EQ(now.cluster_id(), before_.cluster_id());
    EXPECT_NE(now.incarnation(), before_.incarnation());
    EXPECT_TRUE(start == 1 || now.incarnation() == hello.incarnation());
    hello = now;
    std::string value;
    EXPECT_TRUE(client.Get("k", &value).found());
    EXPECT_EQ(value, "v");
    EXPECT_FALSE(client.Get("lock").found()) << "its session is gone";
    EXPECT_EQ(Write(client, Attached()).error().code(), wire::SESSION_EXPIRED);
    EXPECT_GE(client.Put("k", "v").mod_index(), raft::kHistoryIndexes) << "none is given out twice";
    wire::GetRequest get;
    get.mutable_freshness()->mutable_token()->set_incarnation(before_.incarnation());
    get.mutable_freshness()->mutable_token()->set_index(last_);
    EXPECT_EQ(client.Call(wire::FrameType::kGet, get, "k").error().code(), wire::DIVERGED);
  }
}

TEST_F(ForceNewClusterFlag, DoesNothingThatWasNotMeant) {
  const std::string name = NameOfDirectory();
  for (const std::string& wrong : {std::string("yes"), name.substr(1), "0" + name}) {
    EXPECT_NE(StartupError(wrong).find("made no changes"), std::string::npos) << wrong;
  }
  {
    const TestServer lives(other_);
    ASSERT_EQ(lives.error(), "");
    const std::string error = StartupError(name);
    EXPECT_NE(error.find("a process is listening at " + other_.peer_address.ToString()),
              std::string::npos)
        << error;
  }
  ServerOptions elsewhere = survivor_;
  elsewhere.data_dir = directory_.path() + "/empty";
  elsewhere.recover_alone = name;
  EXPECT_NE(TestServer(elsewhere).error().find("contains no data"), std::string::npos);
  EXPECT_FALSE(std::filesystem::exists(elsewhere.data_dir + "/IDENTITY"));
  // The cluster is as it was.
  const TestServer one(survivor_);
  const TestServer two(other_);
  ASSERT_NE(WaitForLeader({survivor_, other_}), raft::kNoNode);
  RawClient client(survivor_.client_address.port);
  EXPECT_EQ(client.Hello().incarnation(), before_.incarnation());
}

}  // namespace
}  // namespace quorate::server::server_force_new_cluster_test
