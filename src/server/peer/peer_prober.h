// Measures round-trip time, loss and clock offset of the link to each peer from pings. It does no
// I/O: peer_transport.h sends the pings and reports the pongs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "raft/types.h"
#include "src/server/peer/link_watchdog.h"
#include "src/server/peer/placement.h"
#include "src/server/util/histogram.h"

namespace quorate::server {

// The latencies that a node reports about itself in every ping and pong. Empty if unknown.
struct NodeLatency {
  std::optional<raft::Duration> sync;    // median duration of a log fsync
  std::optional<raft::Duration> commit;  // estimated commit latency if it were the leader
};

// The reason why the process at a peer's address answered, but the handshake failed.
struct LinkRejection {
  std::string reason{};  // empty if the last attempt succeeded or had no answer
  bool other_cluster = false;
  bool wrong_directory = false;  // one side does not use the data directory that is on record
  bool too_old = false;          // the peer's release, for the cluster's feature version
  bool unconfirmed = false;      // the peer cannot reach this node at its address
};

// A peer's clocks minus this node's.
struct PeerClock {
  raft::Duration wall_difference{0};
  raft::Duration uptime_difference{0};
  std::uint64_t run = 0;    // the peer's RunId()
  raft::Duration error{0};  // the most that either difference is wrong by
};

// The link to one peer, as seen from this node. A recent `last_heard` without a recent `last_pong`
// means that only the direction from the peer to this node works.
struct LinkStats {
  // Round-trip times of the last 10 s. Empty if no ping was answered in that time.
  std::optional<raft::Duration> round_trip;      // median
  std::optional<raft::Duration> min_round_trip;  // excludes queueing at either end
  std::optional<raft::Duration> max_round_trip;
  // Since this process started.
  std::optional<raft::Duration> lowest_round_trip;
  std::uint64_t clean_restarts = 0;  // of the peer, after it had announced a shutdown
  std::uint64_t crashes = 0;         // all other restarts of the peer
  LatencyHistogram round_trips;
  std::uint64_t sent_bytes = 0;  // these two exclude handshakes and forwarded requests
  std::uint64_t received_bytes = 0;
  std::uint64_t dropped_messages = 0;  // for lack of a connection, or of room in its queue
  std::uint64_t pings = 0;
  std::uint64_t lost_pings = 0;      // not answered within 5 s
  std::uint64_t resent_packets = 0;  // TCP retransmissions on the control lane
  std::uint64_t sent_packets = 0;    // likewise, see SocketStats
  std::uint64_t spurious_packets = 0;
  std::uint64_t delivered_bytes = 0;  // of all lanes, acknowledged by TCP
  std::uint64_t pongs = 0;            // including late ones
  // Now.
  std::uint64_t queued_bytes = 0;                     // of all lanes, not yet acknowledged by TCP
  std::optional<raft::Duration> transfer_round_trip;  // TCP's, of a lane with a backlog
  ArrivedBytes arrived;
  std::optional<raft::Time> last_heard;  // when the last frame of any type arrived
  std::optional<raft::Time> last_ping;   // from the peer
  std::optional<raft::Time> last_pong;
  std::optional<raft::Duration> clock_offset;  // the peer's wall clock minus this node's
  std::optional<PeerClock> clock;              // from the last pong
  NodeLatency reported;                        // cleared after 5 s without a report
  Placement placement;                         // from the last ping, however old
  LinkRejection rejection;
  std::string
      moved_to;  // the address at which the peer is reached, if that is not the recorded one
};

// Event loop thread only. `now` must be monotonic.
class PeerProber {
 public:
  // Called once a second. Counts lost pings and discards old samples.
  void Sweep(raft::Time now);
  // Only added peers are tracked. Events about other nodes are ignored.
  void Add(raft::NodeId peer);
  void Remove(raft::NodeId peer);

  // Records that a ping is being sent. Returns its number, which the pong echoes.
  std::uint64_t RecordPing(raft::NodeId peer, raft::Time now);
  // Records the pong to ping `number`. `clock` has the clocks in the pong minus this node's on
  // arrival. Late and duplicate pongs are ignored.
  void OnPong(raft::NodeId peer, std::uint64_t number, PeerClock clock, raft::Time now);
  void OnLatencyReport(raft::NodeId peer, const NodeLatency& latency, raft::Time now);
  void OnPing(raft::NodeId peer, Placement placement, raft::Time now);
  void OnHeard(raft::NodeId peer, raft::Time now, std::size_t bytes = 0);
  void OnSent(raft::NodeId peer, std::size_t bytes);
  void OnDropped(raft::NodeId peer);
  void SetRejection(raft::NodeId peer, LinkRejection rejection);
  void SetMovedTo(raft::NodeId peer, std::string address) {
    links_.at(peer).moved_to = std::move(address);
  }
  // `packets` is the total of the current connection.
  void OnRetransmits(raft::NodeId peer, std::uint64_t packets);
  void OnSockets(raft::NodeId peer, const LinkSample& sample);
  // Called for every pong.
  void OnArrivalReport(raft::NodeId peer, const ArrivedBytes& arrived);

  const std::map<raft::NodeId, LinkStats>& links() const { return links_; }
  // The default placement if the peer has reported none.
  const Placement& PlacementOf(raft::NodeId peer) const;

 private:
  struct PendingPing {
    std::uint64_t number = 0;
    raft::Time at{0};
  };
  struct Sample {
    raft::Time at{0};
    raft::Duration round_trip{0};
    raft::Duration clock_offset{0};
  };
  // The data behind a LinkStats. Both lists stay short, because Sweep() discards old elements.
  struct Record {
    std::deque<PendingPing> unanswered;
    std::deque<Sample> samples;  // from the last 15 s
    raft::Time reported_at{0};
    // The totals of the current connections.
    std::uint64_t resent_packets = 0;
    std::uint64_t sent_packets = 0;
    std::uint64_t spurious_packets = 0;
    std::array<std::uint64_t, 3> acknowledged{};  // by lane
  };

  static void Summarize(const std::deque<Sample>& samples, raft::Time now, LinkStats& link);

  std::map<raft::NodeId, LinkStats> links_;
  std::map<raft::NodeId, Record> records_;
  std::uint64_t last_number_ = 0;
};

}  // namespace quorate::server
