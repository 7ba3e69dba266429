// Connections between nodes whose knowledge of the members differs.
#include "src/server/peer/peer_transport.h"

#include <functional>

#include "src/server/util/clock.h"
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::peer_transport_test {
namespace {

// A node as far as its peers see it.
class Node : public PeerEvents {
 public:
  Node(Loop& loop, raft::NodeId id, const raft::Configuration& members)
      : members_(members), transport_(loop, log_, Identity(id), *this) {
    auto listener = Listener::Bind(loop.io(), address_, "a test");
    EXPECT_TRUE(listener);
    transport_.SetAddressLookup(
        [](raft::NodeId, const std::string&) { return std::vector<HostPort>(); });
    EXPECT_TRUE(transport_.Start(std::move(*listener)));
  }

  static PeerIdentity Identity(raft::NodeId id) {
    PeerIdentity identity;
    identity.node_id = id;
    identity.uuid = {id, id};
    identity.boot_history = {1, {id}};
    return identity;
  }

  const HostPort& address() const { return address_; }
  PeerTransport& transport() { return transport_; }
  const std::string& told() const { return told_; }
  void Retire(raft::NodeId id) { members_.retired.push_back({id, id}); }

 private:
  void OnPeerMessage(raft::Message) override {}
  void OnPeerSnapshot(raft::NodeId, const SnapshotMessage&) override {}
  void OnPeerUnreachable(raft::NodeId) override {}
  void OnPeerIdentified(raft::NodeId, const std::string&) override {}
  void OnPeerFeatures(raft::NodeId, std::uint32_t, std::uint32_t) override {}
  void OnPeerTracedEntry(const TracedEntry&) override {}
  void OnPeerReadOrigins(raft::NodeId, std::uint64_t, ReadOrigins) override {}
  KnownMembers Members() const override { return {members_, members_}; }
  void OnRollbackDetectorChanged(const RollbackDetector&) override {}
  void OnRolledBack(const std::string&) override {}
  void OnRemovedByPeers(const std::string& why) override { told_ = why; }

  Logger log_{LogFormat::kText, spdlog::level::off, 1,
              std::make_shared<spdlog::sinks::null_sink_mt>()};
  const HostPort address_{"127.0.0.1", FreePorts(1)[0]};
  raft::Configuration members_;
  PeerTransport transport_;
  std::string told_;
};

// Runs the loop until `done`, which is asked every 20 ms, or for ten seconds: then false.
bool RunUntil(Loop& loop, const std::function<bool()>& done) {
  const raft::Time end = BootTime() + raft::Duration{10'000'000};
  raft::Time next = BootTime();
  bool reached = false;
  loop.Run({[] {}, [&next] { return next; },
            [&](raft::Time now) {
              next = now + raft::Duration{20'000};
              reached = done();
              if (reached || now > end) loop.Stop();
            }});
  return reached;
}

// The log would tell the member of its removal, but it receives no more entries.
TEST(PeerTransport, AMemberThatIsRemovedWhileConnectedIsTold) {
  Loop loop;
  raft::Configuration members = raft::Configuration::Bootstrap({{1, {1, 1}, ""}, {2, {2, 2}, ""}});
  members.established = true;
  Node one(loop, 1, members);
  Node two(loop, 2, members);
  one.transport().SetRoutes({{2, {two.address()}}});
  two.transport().SetRoutes({{1, {one.address()}}});
  bool removed = false;
  EXPECT_TRUE(RunUntil(loop, [&] {
    if (!removed && two.transport().Connected(1)) {
      removed = true;
      one.Retire(2);
    }
    one.transport().Sweep(BootTime());
    return !two.told().empty();
  }));
  EXPECT_TRUE(removed);
}

}  // namespace
}  // namespace quorate::server::peer_transport_test
