// Peers by name, when the name server is slow or gone; and the own name. This program's own
// getaddrinfo() takes the place of the system's, for whatever looks names up.
#include <dlfcn.h>
#include <netdb.h>
#include <spdlog/sinks/ostream_sink.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <sstream>
#include <string_view>

#include "src/server/peer/peer_lane.h"
#include "tests/support/fake_node.h"
#include "tests/unit/server/server_test_util.h"

namespace {

// Names below ".test" stand for 127.0.0.1.
class NameServer {
 public:
  std::atomic<bool> failing = false;

  void Silence(const std::string& name) {
    const std::lock_guard lock(mutex_);
    silent_ = name;
  }
  void AnswerAll() {
    failing = false;
    Silence("");
    changed_.notify_all();
  }
  void WaitFor(const std::string& name) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return silent_ != name; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::string silent_;
};

NameServer& Names() {
  static auto& names = *new NameServer;  // threads that wait for it may outlive main()
  return names;
}

}  // namespace

extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* hints,
                           addrinfo** found) {
  static const auto system =
      reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  if (name == nullptr || !std::string_view(name).ends_with(".test")) {
    return system(name, service, hints, found);
  }
  Names().WaitFor(name);
  if (Names().failing) return EAI_AGAIN;
  if (std::string_view(name) == "two.test") {  // nothing listens at the first address
    addrinfo* last = nullptr;
    if (system("127.0.0.2", service, hints, found) != 0) return EAI_FAIL;
    for (last = *found; last->ai_next != nullptr;) last = last->ai_next;
    return system("127.0.0.1", service, hints, &last->ai_next);
  }
  return system("127.0.0.1", service, hints, found);
}

namespace quorate::server {
namespace {

using Tcp = boost::asio::ip::tcp;

class PeersByName : public ::testing::Test, private PeerEvents {
 public:
  // Lets no lookup outlive the test.
  ~PeersByName() override { Names().AnswerAll(); }

 protected:
  HostPort Peer(const std::string& name) const { return {name, acceptor_.local_endpoint().port()}; }

  void Dial(const std::map<raft::NodeId, HostPort>& peers) {
    AcceptNext();
    for (const auto& [id, address] : peers) {
      lanes_.push_back(std::make_unique<PeerLane>(context_, id, std::vector{address}, peer::CONTROL,
                                                  [](std::uint64_t) {}));
      lanes_.back()->Dial();
    }
  }

  // Whether so many connections come within ten seconds.
  bool Accepts(std::size_t count) {
    const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    while (accepted_.size() < count && std::chrono::steady_clock::now() < give_up) {
      loop_.io().run_one_until(give_up);
    }
    return accepted_.size() >= count;
  }
  void HangUp() { accepted_.clear(); }

 private:
  void AcceptNext() {
    acceptor_.async_accept([this](const boost::system::error_code& error, Tcp::socket socket) {
      if (error) return;
      accepted_.push_back(std::move(socket));
      AcceptNext();
    });
  }

  void OnPeerMessage(raft::Message) override {}
  void OnPeerSnapshot(raft::NodeId, const SnapshotMessage&) override {}
  void OnPeerUnreachable(raft::NodeId) override {}
  void OnPeerIdentified(raft::NodeId, const std::string&) override {}
  void OnPeerFeatures(raft::NodeId, std::uint32_t, std::uint32_t) override {}
  void OnPeerTracedEntry(const TracedEntry&) override {}
  void OnPeerReadOrigins(raft::NodeId, std::uint64_t, ReadOrigins) override {}
  KnownMembers Members() const override { return {configuration_, configuration_}; }
  void OnRollbackDetectorChanged(const RollbackDetector&) override {}
  void OnRolledBack(const std::string&) override {}
  void OnRemovedByPeers(const std::string&) override {}

  Loop loop_;
  Logger log_{LogFormat::kText, spdlog::level::off, 1,
              std::make_shared<spdlog::sinks::null_sink_mt>()};
  raft::Configuration configuration_;
  PeerContext context_{loop_, log_, PeerIdentity{}, *this, {}, {}, {}};
  Tcp::acceptor acceptor_{loop_.io(), {boost::asio::ip::address_v4::loopback(), 0}};
  std::vector<Tcp::socket> accepted_;
  std::vector<std::unique_ptr<PeerLane>> lanes_;
};

TEST_F(PeersByName, ANameThatNobodyAnswersKeepsNoOtherPeerAway) {
  Names().Silence("silent.test");
  Dial({{2, Peer("silent.test")}, {3, Peer("known.test")}});
  EXPECT_TRUE(Accepts(1));
}

TEST_F(PeersByName, TheLastKnownAddressServesWhileTheNameServerIsAway) {
  Dial({{2, Peer("known.test")}});
  ASSERT_TRUE(Accepts(1));
  Names().Silence("known.test");
  HangUp();
  EXPECT_TRUE(Accepts(1));
}

TEST_F(PeersByName, EveryAddressOfANameIsTried) {
  Dial({{2, Peer("two.test")}});
  EXPECT_TRUE(Accepts(1));
}

TEST(ClientByName, UsesTheLastKnownAddressesWhileLookupsFail) {
  const testing::FakeNode node({}, testing::KeyValueScript(1));
  const auto put_at = [&node](const std::string& name) {
    return quorate::Client(
               Options{.endpoints = {name + node.address().substr(node.address().rfind(':'))}})
        .Put("k", "v");
  };
  ASSERT_TRUE(put_at("two.test"));
  Names().failing = true;
  EXPECT_TRUE(put_at("two.test"));
  const auto unknown = put_at("never-seen.test");
  Names().AnswerAll();
  ASSERT_FALSE(unknown);
  EXPECT_NE(unknown.error().detail.find("cannot resolve never-seen.test"), std::string::npos);
}

TEST(OwnName, ThatIsALoopbackAddressIsLoggedWithTheWayOut) {
  const TempDir directory;
  ServerOptions options = ClusterOptions(1, directory.path())[0];
  options.peer_address.host = "own.test";
  std::ostringstream logged;
  Logger log(LogFormat::kText, spdlog::level::info, 1,
             std::make_shared<spdlog::sinks::ostream_sink_mt>(logged));
  ASSERT_TRUE(Server::Open(options, log));
  const std::string port = std::to_string(options.peer_address.port);
  EXPECT_NE(logged.str().find("peers=127.0.0.1:" + port), std::string::npos) << logged.str();
  EXPECT_NE(logged.str().find("--peer-addr [::]:" + port), std::string::npos) << logged.str();
  EXPECT_EQ(logged.str().find("--client-addr [::]"), std::string::npos)
      << "an address in numbers is meant as it is";
}

}  // namespace
}  // namespace quorate::server
