#include "tests/sim/world.h"

#include <algorithm>
#include <utility>

#include "raft/format.h"
#include "tests/sim/checkers/linearizability.h"
#include "tests/sim/faults/scripts.h"

namespace quorate::sim {
namespace {

// Far above what any plan needs: a run that takes more is spinning at one moment.
constexpr std::uint64_t kMaxEvents = 20'000'000;
constexpr SimTime kLook = Millis(10);
constexpr SimTime kWatch = Millis(30);

void CheckFeatureVersion(const AppliedEntry& step) {
  if (step.entry.kind != raft::EntryKind::kCommand) return;
  if (storage::Features(step.state.configuration).Has(raft::kMinFeatureVersion)) return;
  Violate("commands-follow-the-minimum-version",
          "entry " + std::to_string(step.entry.index) + " is applied with an old meaning");
}

}  // namespace

World::World(const Plan& plan, std::ostream* trace)
    : plan_(plan),
      injected_bug_(plan.bug),
      random_(Mix(plan.seed + 0xd1ceULL)),
      trace_(trace),
      invariants_(plan.nodes + plan.newcomers, plan.nodes),
      audit_(invariants_, plan.nodes + plan.newcomers, plan.drift_ppm_max),
      network_(plan.network, events_, trace_, random_.Fork()),
      crash_points_(plan.crashes, random_.Fork()),
      environment_{plan_,         events_, trace_, invariants_, audit_, network_,
                   crash_points_, {},      {},     {},          {},        {}},
      workload_{plan.clients, 1, {}},
      watch_audit_(environment_, Random(Mix(plan.seed + 0x3a7cULL))) {
  nodes_.emplace_back();
  for (int id = 1; id <= plan_.nodes + plan_.newcomers; ++id) {
    nodes_.push_back(
        std::make_unique<Node>(environment_, static_cast<raft::NodeId>(id), random_.Fork()));
  }
  for (int id = 1; id <= plan_.clients.count; ++id) {
    clients_.push_back(
        std::make_unique<Client>(environment_, nodes_, workload_, id, random_.Fork()));
  }
  faults_ = std::make_unique<Faults>(environment_, nodes_, random_.Fork());
  for (int i = 0; i < plan_.clients.sessions; ++i) {
    session_clients_.push_back(std::make_unique<SessionClient>(environment_, nodes_, plan_.clients,
                                                               session_audit_, random_.Fork()));
  }
  AddHistoryClients();
  if (plan_.newcomers > 0) {
    operator_.emplace(environment_, nodes_, faults_->losses(), random_.Fork());
  }
  network_.OnDelivery(
      [this](raft::Message message) {
        Node& to = *nodes_[message.to];
        if (to.Admits(*nodes_[message.from])) to.Deliver(std::move(message));
      },
      [this](raft::NodeId from, raft::NodeId to, server::SnapshotMessage message) {
        nodes_[to]->DeliverSnapshot(from, std::move(message));
      });
  environment_.on_ended = [this](raft::NodeId node) { faults_->OnEnded(node); };
  environment_.on_restore = [this](const ModelState& backup) { BeginHistory(backup); };
  environment_.on_applied = [this](const AppliedEntry& step) {
    CheckFeatureVersion(step);
    watch_audit_.OnApply(step.entry, step.state);
    if (history_audit_) history_audit_->OnApply(step);
  };
  environment_.on_denounced = [this](raft::NodeId node, const std::string& why) {
    nodes_[node]->Denounced(why);
  };
  environment_.on_leader = [this](raft::NodeId leader) { faults_->OnLeader(leader); };
}

Outcome World::Run() {
  std::optional<Violation> violation;
  try {
    RunFaultyPart();
    Heal();
    if (faults_->losses().MajorityLeft()) {
      Converge();
      EndSessions();
      EndKeys();
      EndLeases();
      EndHistory();
      LoseLeaderOnSlowDisks();
      CatchUpBesideWrites();
      GoOnWithBareMajority();
      // Clocks that break leases break ages too, and sooner.
      if (plan_.profile != Profile::kLeases || plan_.world_control != WorldControl::kWildClocks) {
        Probe();
        CheckAges();
        CheckSteadyAges();
      }
      CheckLatencies();
      CheckSessions();
    } else {
      StandStill();
    }
    CheckHistory();
  } catch (const Violation& found) {
    violation = found;
    trace_.Event(events_.now(), raft::kNoNode, "violation", {},
                 [&found] { return found.invariant + ": " + found.detail; });
  }
  Outcome outcome = Summary();
  outcome.forgotten_unseen = violation.has_value() && RolledBackUnseen();
  if (!outcome.forgotten_unseen) outcome.violation = std::move(violation);
  return outcome;
}

void World::RunUntil(SimTime limit) {
  while (events_.RunNext(limit)) {
    if (events_.events_run() > kMaxEvents) {
      Violate("time-moves-on", "more than " + std::to_string(kMaxEvents) + " events; stuck at " +
                                   std::to_string(events_.now().count()) + " us");
    }
  }
}

bool World::RunUntil(const std::function<bool()>& reached, SimTime limit) {
  for (const SimTime end = events_.now() + limit; events_.now() < end;) {
    if (reached()) return true;
    RunUntil(std::min(end, events_.now() + kLook));
  }
  return reached();
}

// An older release bootstraps the cluster and serves no client. Its nodes are then all killed,
// because they cannot run beside upgraded ones.
void World::BootstrapAtOldVersion() {
  RunUntil([this] { return invariants_.founded(); }, plan_.convergence_limit);
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    Node& node = *nodes_[id];
    node.Upgrade();
    if (node.down()) continue;
    node.Kill();
    faults_->OnEnded(id);
  }
}

void World::RunFaultyPart() {
  for (std::size_t id = 1; id < nodes_.size(); ++id) nodes_[id]->Start();
  if (plan_.first_feature_version < raft::kFeatureVersion) BootstrapAtOldVersion();
  for (const auto& client : clients_) client->Start();
  for (const auto& client : session_clients_) client->Start();
  for (const auto& client : history_clients_) client->Start();
  Scripts(environment_, nodes_).Run(plan_.script);
  faults_->Start();
  LookAtWatches();
  if (operator_) operator_->Start();
  RunUntil(events_.now() + plan_.duration);
}

bool World::Converged() const {
  const Node* first = nullptr;
  bool leads = false;
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    const Node& node = *nodes_[id];
    if (node.up() && invariants_.roll().committed().IsRetired(node.core().self().uuid)) {
      if (node.core().log().last() > 0) return false;  // it must find out
    }
    if (node.out()) continue;
    if (!node.up() || node.leaving() || node.core().configuration().joint()) return false;
    if (first == nullptr) first = &node;
    const raft::Raft& core = node.core();
    leads = leads || core.role() == raft::Role::kLeader;
    const bool same =
        core.term() == first->core().term() && core.leader() == first->core().leader() &&
        core.applied() == first->core().log().last() && core.applied() == core.log().last() &&
        node.state_machine().hash() == first->state_machine().hash();
    if (!same) return false;
  }
  return leads;
}

std::string World::WhyNotConverged() const {
  std::string text =
      "after " + std::to_string(plan_.convergence_limit.count() / 1000) + " ms without faults:";
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    const Node& node = *nodes_[id];
    text += " [node " + std::to_string(id);
    if (!node.up()) {
      text += node.wiped() ? " wiped]" : node.quarantined() ? " quarantined]" : " down]";
      continue;
    }
    const raft::Raft& core = node.core();
    text += std::string(node.wiped() ? " wiped " : " ") + raft::ToString(core.role()) + " term " +
            std::to_string(core.term()) + " leader " + std::to_string(core.leader()) + " last " +
            std::to_string(core.log().last()) + " durable " + std::to_string(core.durable()) +
            " commit " + std::to_string(core.commit()) + " applied " +
            std::to_string(core.applied()) + (node.leaving() ? " leaving]" : "]");
  }
  return text;
}

void World::Heal() {
  for (const auto& client : clients_) client->Stop();
  for (const auto& client : session_clients_) client->Stop();
  for (const auto& client : history_clients_) client->Stop();
  faults_->losses().BootstrapAgain();
  faults_->HealEverything();
  if (operator_) operator_->Finish();
  trace_.Event(events_.now(), raft::kNoNode, "healed");
}

// A leader that commits anything would speak for a cluster that has forgotten what it acknowledged.
void World::StandStill() {
  RunUntil(events_.now() + plan_.raft.election * 4);  // until it knows that nobody answers
  const SimTime limit = plan_.raft.election * 20 + plan_.clients.deadline;
  if (RunUntil([this] { return LeaderBut(raft::kNoNode) != raft::kNoNode; }, limit)) {
    Violate("no-leader-without-a-majority",
            "node " + std::to_string(LeaderBut(raft::kNoNode)) +
                " leads, although most disks have lost what they promised");
  }
}

raft::NodeId World::LeaderBut(raft::NodeId other) const {
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    if (id == other || !nodes_[id]->up() || nodes_[id]->leaving()) continue;
    const raft::Raft& core = nodes_[id]->core();
    if (core.role() == raft::Role::kLeader && core.log().TermAt(core.commit()) == core.term()) {
      return id;
    }
  }
  return raft::kNoNode;
}

// An election waits for several syncs, and must not be given up before they end.
void World::LoseLeaderOnSlowDisks() {
  const raft::NodeId lost = LeaderBut(raft::kNoNode);
  if (!plan_.slow_election || lost == raft::kNoNode || !faults_->losses().MayLose(lost)) return;
  faults_->SlowSyncs(SimTime::max());
  faults_->Isolate(lost);
  trace_.Event(events_.now(), lost, "leader-lost");
  if (!RunUntil([&] { return LeaderBut(lost) != raft::kNoNode; }, Seconds(60))) {
    Violate("lost-leader-is-replaced", "not within a minute, where each sync takes a second");
  }
  faults_->SlowSyncs(events_.now());
  network_.HealAll();
  Converge();
}

// One snapshot must do, however long it takes: if the log were cut behind it meanwhile, another
// would follow, and another.
void World::CatchUpBesideWrites() {
  const raft::NodeId away = LeaderBut(raft::kNoNode) == 1 ? 2 : 1;
  if (!plan_.slow_fetch || !faults_->losses().MayLose(away) || !nodes_[away]->up()) return;
  faults_->Isolate(away);
  for (const auto& client : clients_) client->Start();
  const auto lacks_log = [&] {
    const raft::NodeId leader = LeaderBut(away);
    return leader != raft::kNoNode &&
           nodes_[leader]->core().log().start().index > nodes_[away]->core().log().last();
  };
  const bool lacked = RunUntil(lacks_log, Seconds(30));
  trace_.Event(events_.now(), away, "comes-back");
  network_.HealAll();
  const auto replicates = [&] {
    const raft::NodeId leader = LeaderBut(raft::kNoNode);
    if (leader == raft::kNoNode || leader == away) return leader == away;
    return !lacks_log() &&
           nodes_[leader]->core().progress().at(away).state == raft::ProgressState::kReplicate;
  };
  if (lacked && !RunUntil(replicates, Seconds(30))) {
    Violate("catches-up-beside-writes", "a node that was away still lacks the log after 30 s");
  }
  for (const auto& client : clients_) client->Stop();
  Converge();
}

// Of the voters, all others being switched off: nobody who has left may be needed.
void World::GoOnWithBareMajority() {
  if (!operator_) return;
  // Until then all founders are needed.
  RunUntil([this] { return invariants_.founded() && Converged(); }, plan_.convergence_limit);
  const raft::Configuration members = invariants_.roll().committed();
  std::vector<raft::NodeId> voters = members.voters.incoming;
  for (std::size_t i = voters.size(); i > 1; --i)
    std::swap(voters[i - 1], voters[random_.Below(i)]);
  std::erase_if(voters, [this](raft::NodeId id) { return nodes_[id]->out(); });
  voters.resize(members.voters.incoming.size() / 2 + 1);
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    if (std::find(voters.begin(), voters.end(), id) == voters.end()) faults_->Isolate(id);
  }
  trace_.Event(events_.now(), voters.front(), "bare-majority", {voters.size()});
  const raft::Index before = invariants_.committed();
  const auto goes_on = [&] {
    return std::any_of(voters.begin(), voters.end(), [&](raft::NodeId id) {
      const Node& node = *nodes_[id];
      return node.up() && node.core().role() == raft::Role::kLeader &&
             node.core().last_confirmed() &&
             node.core().log().TermAt(node.core().commit()) == node.core().term();
    });
  };
  RunUntil(events_.now() + plan_.raft.election * 4);  // until a leader that is cut off knows it
  if (!RunUntil(goes_on, plan_.convergence_limit)) {
    Violate("a-majority-goes-on", "no leader among " + std::to_string(voters.size()) +
                                      " of the voters of " + raft::ToString(members));
  }
  static_cast<void>(before);
  network_.HealAll();
  Converge();
}

void World::Converge() {
  const auto reached = [this] {
    return Converged() && std::all_of(clients_.begin(), clients_.end(),
                                      [](const auto& client) { return client->idle(); });
  };
  if (!RunUntil(reached, plan_.convergence_limit + plan_.clients.deadline)) {
    Violate("converges", WhyNotConverged());
  }
}

// In a healthy cluster heartbeats and confirmed rounds bring anchors, so that every node knows that
// it is fresh.
SimTime World::FreshWithin() const {
  return plan_.raft.election * 2 + plan_.network.longest_delay() * 4 + Millis(100);
}

void World::ProbeOne(raft::NodeId id, OperationKind kind, const server::ReadNeed& need,
                     const char* what) {
  Client& client = *clients_.front();
  // Twice: a node that met a failing disk before it was healed may end of that only now, and take
  // the answer with it.
  for (int attempt = 0; attempt < 2; ++attempt) {
    client.RunOnce(kind, id, plan_.convergence_limit, need);
    RunUntil([&client] { return client.idle(); }, plan_.convergence_limit);
    if (client.last().result == Result::kDone) return;
  }
  Violate("healed-cluster-serves",
          std::string("a ") + what + " through node " + std::to_string(id) + " does not succeed");
}

void World::Probe() {
  workload_.plan.loss = 0;
  const Client& client = *clients_.front();
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    if (nodes_[id]->out()) continue;
    using server::OnUnmet;
    using server::ReadNeed;
    const auto weak = OperationKind::kWeakRead;
    ProbeOne(id, OperationKind::kPut, {}, "write");
    ProbeOne(id, OperationKind::kStrongRead, {.max_age = SimTime{0}}, "strong read");
    const raft::Position seen = client.token();
    ProbeOne(id, weak, {.min_index = seen.index, .min_term = seen.term}, "session read");
    ProbeOne(id, weak, {.max_age = SimTime{1}, .min_index = seen.index}, "tightly bounded read");
    ProbeOne(id, weak, {.max_age = FreshWithin(), .on_unmet = OnUnmet::kRefuse},
             "bounded read from the node's own state");
    ProbeOne(id, weak, {.max_age = FreshWithin(), .max_lag = 5, .on_unmet = OnUnmet::kRefuse},
             "bounded read with a lag");
    ProbeOne(id, weak, {.on_unmet = OnUnmet::kRefuse}, "eventual read");
  }
  if (!RunUntil([this] { return Converged(); }, plan_.convergence_limit))
    Violate("converges", WhyNotConverged());
}

void World::CheckAges() {
  const SimTime limit = FreshWithin();
  const auto fresh = [this, limit] {
    return std::all_of(nodes_.begin() + 1, nodes_.end(), [limit](const auto& node) {
      if (node->out()) return true;
      const auto age = node->Age();
      return age && *age <= limit;
    });
  };
  if (!RunUntil(fresh, plan_.convergence_limit)) {
    Violate("healed-cluster-is-fresh",
            "a node cannot bound the age of its state to " + std::to_string(limit.count()) + " us");
  }
}

bool World::AgesStayWithin(SimTime limit, SimTime span) {
  for (const SimTime end = events_.now() + span; events_.now() < end;) {
    for (std::size_t id = 1; id < nodes_.size(); ++id) {
      if (nodes_[id]->out()) continue;
      const auto age = nodes_[id]->Age();
      if (!age || *age > limit) return false;
    }
    RunUntil(events_.now() + span / 100);
  }
  return true;
}

// Without load an age is at most two heartbeats and what the messages take
// (docs/concepts/read-consistency.md).
// Not where a round trip takes so long that rounds overlap.
void World::CheckSteadyAges() {
  const SimTime heartbeat = plan_.raft.heartbeat;
  const SimTime round_trip = plan_.network.longest_delay() * 2;
  if (round_trip > heartbeat / 2) return;
  const SimTime limit = heartbeat * 2 + round_trip * 2 + heartbeat / 100 + Millis(1);
  // What was sent before the healing may still be on its way, with old readings of clocks.
  RunUntil(events_.now() + plan_.network.straggle_max);
  // A node that met a failing disk before it was healed may end of that only now.
  for (int attempt = 0; attempt < 3; ++attempt) {
    if (AgesStayWithin(limit, heartbeat * 10)) return;
    CheckAges();
    RunUntil(events_.now() + heartbeat * 4);
  }
  Violate("healed-cluster-stays-fresh", "a node is often unable to bound the age of its state to " +
                                            std::to_string(limit.count()) + " us");
}

std::vector<LoggedWrite> World::CommittedWrites() const {
  std::vector<LoggedWrite> writes;
  for (raft::Index index = invariants_.start() + 1; index <= invariants_.committed(); ++index) {
    const raft::Entry& entry = invariants_.EntryAt(index);
    if (entry.kind == raft::EntryKind::kCommand && IsPlainWrite(entry.data))
      writes.push_back({index, OperationOf(entry.data)});
  }
  return writes;
}

// The time that had passed since the last stamp of the previous leader, a look, and two commits over
// a bad network. Callers add the drift of two clocks.
SimTime World::ExpiryDelay() const {
  using server::SessionKeeper;
  return SessionKeeper::kStampEvery + SessionKeeper::kLookEvery + plan_.raft.election * 10 +
         plan_.network.longest_delay() * 8 + plan_.disk.slow_max * 2;
}

void World::EndSessions() {
  const SimTime late = ExpiryDelay() + plan_.clients.session_ttl / 200;
  const auto gone = [](const ModelStateMachine& state) {
    return state.sessions().open + state.sessions().ending == 0;
  };
  if (!RunUntil([&] { return AllStates(gone); }, plan_.clients.session_ttl + late)) {
    Violate("sessions-end-in-time",
            "some are open " + std::to_string(late.count() / 1000) + " ms after their time was up");
  }
}

// Those with a time to live, by the same bound.
void World::EndKeys() {
  const SimTime late = ExpiryDelay() + plan_.clients.session_ttl / 100;
  const auto gone = [](const ModelStateMachine& state) {
    return std::ranges::all_of(state.state().data,
                               [](const auto& one) { return one.second.deadline_us == 0; });
  };
  if (!RunUntil([&] { return AllStates(gone); }, plan_.clients.session_ttl * 2 + late)) {
    Violate("keys-go-in-time",
            "some are left " + std::to_string(late.count() / 1000) + " ms after their time was up");
  }
}

void World::CheckSessions() {
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    const Node& node = *nodes_[id];
    if (node.out()) continue;
    return session_audit_.Check(invariants_, node.state_machine().state());
  }
}

void World::CheckHistory() {
  if (auto wrong = FindViolation(workload_.history, CommittedWrites(), first_)) {
    Violate("linearizable", std::move(*wrong));
  }
  if (history_audit_) history_audit_->CheckTimes();
}

// The old one is judged, and expectations start anew from the backup. Clients go on where they
// were: some wait for an answer from a history that is over.
void World::BeginHistory(const ModelState& backup) {
  for (const auto& client : clients_) {
    if (!client->idle()) workload_.history.push_back(client->last());
  }
  CheckHistory();
  session_audit_.CheckAnswers(invariants_);
  Count(workload_.history);
  workload_.history.clear();
  first_.clear();
  for (const auto& [key, record] : backup.data) first_[key] = {record.mod_index, record.value};
  session_audit_ = SessionAudit(backup, events_.now());
  watch_audit_.BeginHistory(backup);
  if (history_audit_) history_audit_->BeginIncarnation(backup);
  invariants_.BeginHistory(backup.at, backup.hash);
  network_.DropAll();
}

void World::Count(const std::vector<Operation>& operations) {
  outcome_.operations += operations.size();
  for (const Operation& operation : operations) {
    const bool done = operation.result == Result::kDone;
    outcome_.writes += done && IsWrite(operation.kind) ? 1 : 0;
    outcome_.strong_reads += done && operation.kind == OperationKind::kStrongRead ? 1 : 0;
  }
}

void World::LookAtWatches() {
  watch_audit_.Poll(nodes_);
  if (history_audit_) history_audit_->Poll(nodes_);
  events_.After(kWatch, [this] { LookAtWatches(); });
}

bool World::RolledBackUnseen() const {
  return std::any_of(nodes_.begin() + 1, nodes_.end(),
                     [](const auto& node) { return node->forgot() && !node->lost(); });
}

Outcome World::Summary() {
  Count(workload_.history);
  Outcome outcome = outcome_;
  outcome.trace_hash = trace_.hash();
  outcome.events = events_.events_run();
  outcome.certificates = audit_.served();
  outcome.refusals = audit_.refused();
  outcome.watched = watch_audit_.seen();
  if (history_audit_) outcome.history = history_audit_->counts();
  outcome.session_answers = session_audit_.replies();
  outcome.repeated_answers = session_audit_.repeated();
  outcome.expired_sessions = session_audit_.expired();
  outcome.expired_keys = session_audit_.expired_keys();
  outcome.changes = operator_ ? operator_->changes() : 0;
  outcome.committed = invariants_.committed();
  outcome.terms = invariants_.highest_term();
  outcome.crash_counts = crash_points_.counts();
  for (const auto& node : nodes_) {
    if (node != nullptr) outcome.disks += node->disk().counts();
  }
  return outcome;
}

}  // namespace quorate::sim
