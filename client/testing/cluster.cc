#include <algorithm>
#include <deque>
#include <functional>
#include <stdexcept>
#include <thread>
#include <utility>

#include "client/common/quantity.h"
#include "client/testing/node_process.h"
#include "quorate/testing.h"

namespace quorate::testing {
namespace {

using internal::NodeProcess;

constexpr int kMaxNodes = 7;
constexpr std::chrono::milliseconds kPollInterval{10};
constexpr std::chrono::seconds kProbeTimeout{1};
constexpr std::chrono::seconds kClientTimeout{10};

// Returns false if `done` is still false after `timeout`.
bool WaitUntil(std::chrono::milliseconds timeout, const std::function<bool()>& done) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!done()) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    std::this_thread::sleep_for(kPollInterval);
  }
  return true;
}

// A new client has no backoff from earlier failures.
Result<NodeStatus> Probe(const NodeProcess& node) {
  return Client({.endpoints = {node.endpoint()}, .timeout = kProbeTimeout}).Status(node.endpoint());
}

// It uses a client of its own, so that the test's client starts without a token or a connection.
void EnableHistory(Options options, const HistoryOptions& history,
                   std::chrono::milliseconds timeout) {
  Client client(std::move(options));
  Result<HistoryReply> enabled;
  // A new cluster needs a moment to agree on its feature version.
  WaitUntil(timeout, [&] {
    enabled = client.EnableHistory(history, {.timeout = timeout});
    return enabled || (enabled.error().cause != ErrorCause::kFeatureVersion &&
                       !enabled.error().maybe_applied());
  });
  if (enabled) return;
  // The default must not break the tests of a server release without history.
  if (history.prefix.empty() && enabled.error().code == ErrorCode::kUnsupported) return;
  throw std::runtime_error("cannot enable history: " + ToString(enabled.error()));
}

std::string EndOfLog(const NodeProcess& node) {
  constexpr std::size_t kMaxBytes = 4000;
  std::string log = node.Log();
  if (log.size() > kMaxBytes) log.erase(0, log.find('\n', log.size() - kMaxBytes) + 1);
  return "\nLog of node " + std::to_string(node.id()) + ":\n" + (log.empty() ? "(empty)" : log);
}

}  // namespace

struct Cluster::State {
  NodeProcess& Node(std::uint64_t id) {
    if (id >= 1 && id <= nodes.size()) return nodes[id - 1];
    throw std::runtime_error("there is no node " + std::to_string(id) + ": the IDs are 1 to " +
                             std::to_string(nodes.size()));
  }

  bool MajorityRunning() {
    const auto running = std::ranges::count_if(nodes, &NodeProcess::Running);
    return 2 * static_cast<std::size_t>(running) > nodes.size();
  }

  [[noreturn]] void ThrowTimeout(const std::string& what) const {
    std::string message = what + " within " + FormatDuration(timeout);
    for (const NodeProcess& node : nodes) message += EndOfLog(node);
    throw std::runtime_error(message);
  }

  void WaitForStart(const std::vector<NodeProcess*>& started) {
    const bool need_ready = started.size() == nodes.size() || MajorityRunning();
    const auto is_up = [need_ready](const NodeProcess* node) {
      const Result<NodeStatus> status = Probe(*node);
      return status && (status->ready || !need_ready);
    };
    const bool up = WaitUntil(timeout, [&] {
      for (NodeProcess* node : started) {
        if (node->Running()) continue;
        throw std::runtime_error(command[0] + " exited during startup" + EndOfLog(*node));
      }
      return std::ranges::all_of(started, is_up);
    });
    if (!up) ThrowTimeout("the nodes did not become ready");
  }

  std::chrono::milliseconds timeout{0};
  std::vector<std::string> command;
  // Destroyed from the last to the first.
  std::unique_ptr<ScratchDirectory> directory;
  std::deque<NodeProcess> nodes;
  std::unique_ptr<Client> client;
};

Cluster::Cluster(const ClusterOptions& options, const char* default_program)
    : state_(std::make_unique<State>()) {
  if (options.nodes < 1 || options.nodes > kMaxNodes) {
    throw std::runtime_error("ClusterOptions::nodes is " + std::to_string(options.nodes) +
                             ", but must be 1 to " + std::to_string(kMaxNodes));
  }
  State& state = *state_;
  const std::string program = internal::FindServerProgram(options.quorated, default_program);
  auto directory = ScratchDirectory::Create("quorate-test");
  if (!directory) throw std::runtime_error(directory.error());
  state.directory = *std::move(directory);
  state.timeout = options.timeout;

  std::string members;
  std::vector<NodeProcess*> all;
  for (int id = 1; id <= options.nodes; ++id) {
    all.push_back(&state.nodes.emplace_back(id, *state.directory));
    members += (id == 1 ? "" : ",") + std::to_string(id) + "=" + all.back()->peer_address();
  }
  state.command = {program, "--bootstrap", "--cluster", members};
  state.command.insert(state.command.end(), options.flags.begin(), options.flags.end());
  for (NodeProcess* node : all) node->Start(state.command);
  state.WaitForStart(all);
  state.client = std::make_unique<Client>(client_options());
  if (options.history) EnableHistory(client_options(), *options.history, options.timeout);
}

Cluster::~Cluster() = default;

std::vector<std::string> Cluster::endpoints() const {
  std::vector<std::string> addresses(state_->nodes.size());
  std::ranges::transform(state_->nodes, addresses.begin(), &NodeProcess::endpoint);
  return addresses;
}

std::string Cluster::endpoint(std::uint64_t node) const {
  return state_->Node(node).endpoint();
}

std::vector<std::string> Cluster::http_addresses() const {
  std::vector<std::string> addresses(state_->nodes.size());
  std::ranges::transform(state_->nodes, addresses.begin(), &NodeProcess::http_address);
  return addresses;
}

std::string Cluster::http_address(std::uint64_t node) const {
  return state_->Node(node).http_address();
}

Options Cluster::client_options() const {
  return {.endpoints = endpoints(), .timeout = kClientTimeout};
}

Client& Cluster::client() {
  return *state_->client;
}

std::uint64_t Cluster::Leader() {
  std::uint64_t leader = 0;
  const bool found = WaitUntil(state_->timeout, [&] {
    if (!state_->MajorityRunning()) {
      throw std::runtime_error("there is no leader, because no majority of the nodes is running");
    }
    std::uint64_t term = 0;
    for (NodeProcess& node : state_->nodes) {
      if (!node.Running()) continue;
      const Result<NodeStatus> status = Probe(node);
      if (!status || status->term < term) continue;
      if (status->term > term) leader = 0;  // A leader of an earlier term has been deposed.
      term = status->term;
      if (status->role == "leader" && status->ready) leader = node.id();
    }
    return leader != 0;
  });
  if (!found) state_->ThrowTimeout("no leader was elected");
  return leader;
}

std::uint64_t Cluster::KillLeader() {
  const std::uint64_t leader = Leader();
  Kill(leader);
  return leader;
}

void Cluster::Kill(std::uint64_t node) {
  NodeProcess& process = state_->Node(node);
  process.Kill();
  // A write that client() sent over the dead connection would have an unknown outcome.
  WaitUntil(state_->timeout, [&] {
    return std::ranges::none_of(client().Members(), [&](const Member& member) {
      return member.connected && member.address == process.endpoint();
    });
  });
}

void Cluster::Restart(std::uint64_t node) {
  Kill(node);
  NodeProcess& process = state_->Node(node);
  process.Start(state_->command);
  state_->WaitForStart({&process});
}

std::string Cluster::Log(std::uint64_t node) const {
  return state_->Node(node).Log();
}

}  // namespace quorate::testing
