#include <algorithm>
#include <deque>
#include <functional>
#include <stdexcept>
#include <thread>
#include <utility>

#include "client/call/owning_process.h"
#include "client/common/fork.h"
#include "client/common/quantity.h"
#include "client/testing/faults/report.h"
#include "client/testing/network.h"
#include "client/testing/process/node_process.h"
#include "client/types/durations.h"
#include "quorate/testing.h"

namespace quorate::testing {
namespace {

using internal::NodeProcess;
using quorate::internal::ClampWait;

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

// A leader that has just been cut off still reports that it is ready.
bool Confirms(const NodeProcess& node, const std::string& advertised) {
  Client client({.endpoints = {node.endpoint()},
                 .timeout = kProbeTimeout,
                 .routes = {{advertised, node.endpoint()}}});
  const Result<GetReply> got = client.Get("-", {.node = node.id()});
  return got || got.error().error_class == ErrorClass::kFinal;
}

// It uses a client of its own, so that the test's client starts without a token or a connection.
void EnableHistory(Options options, const HistoryOptions& history,
                   std::chrono::milliseconds timeout) {
  Client client(std::move(options));
  Result<HistoryReply> enabled;
  WaitUntil(timeout, [&] {
    enabled = client.EnableHistory(history, {.timeout = timeout});
    return enabled || !enabled.error().maybe_applied();
  });
  if (enabled) return;
  throw std::runtime_error("cannot enable history: " + ToString(enabled.error()));
}

std::uint64_t FaultSeedOf(const ClusterOptions& options) {
  const char* const variable = std::getenv("QUORATE_FAULT_SEED");
  if (options.fault_seed || variable == nullptr || *variable == '\0') {
    return options.fault_seed.value_or(0);
  }
  if (const auto seed = ParseNumber<std::uint64_t>(variable)) return *seed;
  throw std::runtime_error("QUORATE_FAULT_SEED is " + Quoted(variable) + ", but must be a number");
}

// The test's calls are not known in advance, so each kind is expected a few times.
internal::FaultPlan PlanOfSeed(std::uint64_t seed, const ClusterOptions& options) {
  constexpr std::uint64_t kExpected = 4;
  internal::FaultCounts candidates;
  if (options.faults.empty()) {
    std::fill_n(candidates.numbers.begin(), internal::kSeededFaultKinds, kExpected);
  }
  for (const std::string& name : options.faults) {
    const std::optional<internal::FaultKind> kind = internal::FaultKindNamed(name);
    if (!kind || IsCrash(*kind)) {
      throw std::runtime_error("ClusterOptions::faults: a cluster has no fault " + Quoted(name));
    }
    candidates[*kind] = kExpected;
  }
  internal::FaultPlan plan = internal::FaultPlan::OfSeed(seed, candidates);
  if (!options.faults.empty()) plan.max_pause = ClampWait(options.timeout);
  return plan;
}

std::string EndOfLog(const NodeProcess& node) {
  constexpr std::size_t kMaxBytes = 4000;
  std::string log = node.Log();
  if (log.size() > kMaxBytes) log.erase(0, log.find('\n', log.size() - kMaxBytes) + 1);
  return "\nLog of node " + std::to_string(node.id()) + ":\n" + (log.empty() ? "(empty)" : log);
}

}  // namespace

struct Cluster::State {
  bool inherited() const { return generation != forks.generation(); }

  void RequireOwner() const {
    if (!inherited()) return;
    throw std::runtime_error(
        "this cluster was inherited through fork(): only the parent controls it");
  }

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

  void Start(const std::vector<NodeProcess*>& started) {
    for (NodeProcess* node : started) network->OpenPeerLinksTo(node->id());
    for (NodeProcess* node : started) node->Start(command, network->VariablesOf(node->id()));
    WaitForStart(started);
    for (NodeProcess* node : started) network->OpenClientPorts(node->id());
  }

  void WaitForStart(const std::vector<NodeProcess*>& started) {
    const bool need_ready = started.size() == nodes.size() || MajorityRunning();
    const auto is_up = [need_ready](const NodeProcess* node) {
      const Result<NodeStatus> status = Probe(*node);
      // A new node can prove the age of its state only after its first heartbeat.
      return status && ((status->ready && status->age) || !need_ready);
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

  const ForkCounter forks;
  const std::uint32_t generation = forks.generation();
  std::chrono::milliseconds timeout{0};
  std::uint64_t fault_seed = 0;
  std::vector<std::string> command;
  // Destroyed from the last to the first.
  std::unique_ptr<ScratchDirectory> directory;
  std::deque<NodeProcess> nodes;
  std::unique_ptr<internal::Network> network;
  std::unique_ptr<Client> client;
};

Cluster::Cluster(const ClusterOptions& options, const char* default_program)
    : Cluster(options, default_program, {}) {}

Cluster::Cluster(const ClusterOptions& options, const char* default_program,
                 const internal::FixedPorts& ports)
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
  state.timeout = ClampWait(options.timeout);
  state.fault_seed = FaultSeedOf(options);
  const internal::FaultPlan plan = PlanOfSeed(state.fault_seed, options);

  std::string members;
  std::vector<NodeProcess*> all;
  for (int id = 1; id <= options.nodes; ++id) {
    all.push_back(&state.nodes.emplace_back(id, *state.directory));
    members += (id == 1 ? "" : ",") + std::to_string(id) + "=" + all.back()->peer_address();
  }
  state.command = {program, "--bootstrap", "--cluster", members};
  state.command.insert(state.command.end(), options.flags.begin(), options.flags.end());
  state.network = std::make_unique<internal::Network>(state.nodes, ports);
  state.Start(all);
  Options own = client_options();
  own.name = internal::Injector::kExemptClient;
  state.client = std::make_unique<Client>(own);
  if (options.history) EnableHistory(client_options(), *options.history, state.timeout);
  if (state.fault_seed != 0) state.network->injector().Start(plan);
}

// A forked child leaves the nodes, the relays and the directory to its parent.
Cluster::~Cluster() {
  if (state_->inherited()) quorate::internal::KeepForever(std::move(state_));
}

std::vector<std::string> Cluster::endpoints() const {
  std::vector<std::string> addresses(state_->nodes.size());
  std::ranges::transform(state_->nodes, addresses.begin(),
                         [this](const NodeProcess& node) { return endpoint(node.id()); });
  return addresses;
}

std::string Cluster::endpoint(std::uint64_t node) const {
  return state_->network->endpoint(state_->Node(node).id());
}

std::vector<std::string> Cluster::http_addresses() const {
  std::vector<std::string> addresses(state_->nodes.size());
  std::ranges::transform(state_->nodes, addresses.begin(),
                         [this](const NodeProcess& node) { return http_address(node.id()); });
  return addresses;
}

std::string Cluster::http_address(std::uint64_t node) const {
  return state_->network->http_address(state_->Node(node).id());
}

Options Cluster::client_options() const {
  return {.endpoints = endpoints(), .timeout = kClientTimeout};
}

Client& Cluster::client() {
  return *state_->client;
}

std::uint64_t Cluster::Leader() {
  state_->RequireOwner();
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
      if (status->role == "leader" && status->ready && Confirms(node, endpoint(node.id()))) {
        leader = node.id();
      }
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
  state_->RequireOwner();
  state_->Node(node).Kill();
  state_->network->Close(node);
  // A write that client() sent over the dead connection would have an unknown outcome.
  WaitUntil(state_->timeout, [&] {
    return std::ranges::none_of(client().Members(), [&](const Member& member) {
      return member.connected && member.address == endpoint(node);
    });
  });
}

void Cluster::Restart(std::uint64_t node) {
  Kill(node);
  state_->Start({&state_->Node(node)});
}

void Cluster::Partition(const std::vector<std::uint64_t>& side) {
  state_->RequireOwner();
  for (const std::uint64_t node : side) state_->Node(node);
  state_->network->Partition(side);
}

void Cluster::Lag(std::uint64_t node, std::chrono::milliseconds delay) {
  state_->RequireOwner();
  state_->network->Lag(state_->Node(node).id(), ClampWait(delay));
}

void Cluster::LoseNextReply() {
  state_->RequireOwner();
  state_->network->injector().SetLoseNextReply(true);
}

void Cluster::Heal() {
  state_->RequireOwner();
  state_->network->Heal();
}

std::string Cluster::FaultReport() const {
  state_->RequireOwner();
  if (state_->fault_seed == 0) return "no faults were injected: set QUORATE_FAULT_SEED\n";
  return "faults of QUORATE_FAULT_SEED=" + std::to_string(state_->fault_seed) + ":\n" +
         internal::FormatRun(state_->network->injector().Record());
}

std::string Cluster::Log(std::uint64_t node) const {
  return state_->Node(node).Log();
}

std::unique_ptr<Cluster> internal::StartCluster(const ClusterOptions& options,
                                                const FixedPorts& ports) {
  return std::unique_ptr<Cluster>(new Cluster(options, "", ports));
}

internal::Network& internal::NetworkOf(Cluster& cluster) {
  return *cluster.state_->network;
}

}  // namespace quorate::testing
