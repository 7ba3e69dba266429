// A throwaway cluster for the tests of applications. Link the CMake target quorate::testing.
//
//   quorate::testing::Cluster cluster({.nodes = 3});
//   MyService service(cluster.endpoints());
//   cluster.KillLeader();
//
// It works with any test framework. Failures throw std::runtime_error.
#pragma once

// clang-format off
#include "quorate/toolchain.h"  // first, so that an old compiler reports only its error
// clang-format on

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "quorate/client.h"

// The CMake target defines this as the path of the server that was installed with it.
#ifndef QUORATED_LOCATION
#define QUORATED_LOCATION ""
#endif

namespace quorate::testing {

class Cluster;
struct ClusterOptions;
namespace internal {  // for `quorate test`
class Network;
struct FixedPorts;
Network& NetworkOf(Cluster& cluster);
std::unique_ptr<Cluster> StartCluster(const ClusterOptions& options, const FixedPorts& ports);
}  // namespace internal

struct ClusterOptions {
  int nodes = 1;  // 1 to 7. A cluster needs three nodes to survive the loss of one.
  // The server program. If this is empty, the first of these applies: the environment variable
  // QUORATED_BINARY, the server that was installed with this library, `quorated` in PATH.
  std::string quorated{};
  std::vector<std::string> flags{};           // More arguments for every node.
  std::chrono::milliseconds timeout{30'000};  // Limits each wait for a node or a leader.
  // By default all keys have history, which Transact() and Snapshot() need. std::nullopt: none has.
  std::optional<HistoryOptions> history = HistoryOptions();
  // Unless it is 0, the calls of all clients except client() get the faults of `quorate test`. The
  // default is the environment variable QUORATE_FAULT_SEED, or else 0.
  std::optional<std::uint64_t> fault_seed{};
  // The faults that the seed chooses from, named as in `quorate test --faults`. The default is that
  // of `--seeds`, with pauses of up to 3 s. If "pause" is named, a pause may last for `timeout`.
  std::vector<std::string> faults{};
};

// Runs quorated processes on free loopback ports, with their data in a temporary directory. Node
// IDs start at 1. The processes and the directory are removed by the destructor, or shortly after
// the test process dies. Only client() may be used by several threads at once.
class Cluster {
 public:
  // Returns when every node is ready. If a node fails to start, the error includes its log.
  explicit Cluster(const ClusterOptions& options = {}) : Cluster(options, QUORATED_LOCATION) {}
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Addresses have the form HOST:PORT, and stay the same across restarts.
  std::vector<std::string> endpoints() const;
  std::string endpoint(std::uint64_t node) const;
  std::vector<std::string> http_addresses() const;
  std::string http_address(std::uint64_t node) const;

  // All endpoints, and a timeout of 10 s. client() has the same, and is exempt from seeded faults.
  Options client_options() const;
  Client& client();

  // Waits for a leader and returns its ID. Throws at once if no majority is running.
  std::uint64_t Leader();
  // Kills the leader and returns its ID. It does not wait for the election.
  std::uint64_t KillLeader();
  // Ends a node with SIGKILL, as in a crash. Does nothing if the node is not running.
  void Kill(std::uint64_t node);
  // Kills a node if it is running, and starts it with its data. Returns when the node is ready, or
  // when it accepts connections if no majority is running.
  void Restart(std::uint64_t node);

  // These two cut nodes off from the others, in addition to any earlier cut. Clients still reach
  // all nodes.
  void Partition(const std::vector<std::uint64_t>& side);
  void Isolate(std::uint64_t node) { Partition({node}); }
  // Delays everything that the other nodes send to this one.
  void Lag(std::uint64_t node, std::chrono::milliseconds delay);
  // The next write of a key is executed, and its connection breaks before the reply.
  void LoseNextReply();
  // Undoes the four above. It does not wait for the nodes to catch up.
  void Heal();

  // With a fault seed: lists the calls so far and explains their faults, for a failure message.
  std::string FaultReport() const;
  // Returns the log of all runs of a node.
  std::string Log(std::uint64_t node) const;

 private:
  [[gnu::abi_tag(QUORATE_ABI)]] Cluster(const ClusterOptions& options, const char* default_program);
  Cluster(const ClusterOptions& options, const char* default_program,
          const internal::FixedPorts& ports);

  friend std::unique_ptr<Cluster> internal::StartCluster(const ClusterOptions& options,
                                                         const internal::FixedPorts& ports);
  friend internal::Network& internal::NetworkOf(Cluster& cluster);
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace quorate::testing
