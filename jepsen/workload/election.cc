// The election workload: clients campaign, write as the leader, and resign or stall. Some leaders
// lose their key. Observers with only the starting endpoints follow the election throughout.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/followers.h"
#include "jepsen/workload/holders.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

constexpr int kElectionObservers = 5;

std::string ElectionKey(const Worker& worker) {
  return worker.Key("election/E");
}

void RecordLeader(Worker& worker, Operation operation, const LeaderInfo& leader) {
  operation["result"] =
      leader.found ? Operation::array({leader.fencing_token, leader.value}) : Operation(nullptr);
  worker.Succeed(std::move(operation));
}

class ElectionObserver {
 public:
  ElectionObserver(Run& run, int number) : worker_(run, number) {
    Spawn(run, Observe());
    Spawn(run, RecordProgress());
  }

 private:
  // If it ends, the liveness checker finds the observer stuck.
  awaitable<void> Observe() {
    const auto each = [this](const LeaderInfo& leader) {
      OnLeader(leader);
      return true;
    };
    Operation operation = worker_.Begin("observe", ElectionKey(worker_));
    const auto end =
        co_await worker_.client().AsyncObserve(ElectionKey(worker_), each, use_awaitable);
    if (end || end.error().code == ErrorCode::kClosed) co_return;
    worker_.Fail(std::move(operation), end.error());
  }

  void OnLeader(const LeaderInfo& leader) {
    RecordLeader(worker_, worker_.Begin("observe", ElectionKey(worker_)), leader);
    if (worker_.run().settings.bug == Bug::kObserverGoesBack && worker_.chance().Of(0.1)) {
      RecordLeader(worker_, worker_.Begin("observe", ElectionKey(worker_)), latest_);
    }
    if (leader.found) latest_ = leader;
  }

  awaitable<void> RecordProgress() {
    for (;;) {
      co_await Pause(worker_.run(), kFollowInterval);
      worker_.SucceedAt(worker_.Begin("follow", ElectionKey(worker_)), latest_.fencing_token);
    }
  }

  LeaderInfo latest_;
  Worker worker_;
};

awaitable<void> AskForLeader(Worker& worker) {
  Operation operation = worker.Begin("observe", ElectionKey(worker));
  const auto leader = co_await worker.client().AsyncLeader(ElectionKey(worker), use_awaitable);
  if (!leader) co_return worker.Fail(std::move(operation), leader.error());
  RecordLeader(worker, std::move(operation), *leader);
  if (worker.run().settings.bug == Bug::kUsurping && leader->found) {
    Operation campaign = worker.Begin("campaign", ElectionKey(worker));
    campaign["result"] = leader->fencing_token;
    worker.Succeed(std::move(campaign));
  }
}

// The result does not lead if the campaign failed.
awaitable<ElectedLeader> Campaign(Worker& worker, std::chrono::milliseconds ttl) {
  Operation operation = worker.Begin("campaign", ElectionKey(worker));
  const std::string candidate = "c" + std::to_string(operation.at("op").get<std::uint64_t>());
  operation["value"] = candidate;
  ElectionOptions options;
  options.wait = kQueueWait;
  options.ttl = ttl;
  options.on_wait = RecordQueueing(worker, operation);
  auto leader = co_await worker.client().AsyncCampaign(ElectionKey(worker), candidate, options,
                                                       use_awaitable);
  worker.ObserveCalls({});
  if (!leader) {
    worker.Fail(std::move(operation), leader.error());
    co_return ElectedLeader();
  }
  RecordToken(worker, std::move(operation), leader->fencing_token());
  co_return *std::move(leader);
}

// A resignation also succeeds for a former leader, so the leadership is confirmed first.
awaitable<void> Resign(Worker& worker, Hold hold, ElectedLeader leader) {
  Operation operation = worker.Begin("resign", ElectionKey(worker));
  const Change nothing = Change::Get(hold.key);
  const bool leads = co_await ConfirmHold(worker, hold, nothing, operation);
  if (!leads) co_return;
  if (worker.run().settings.bug == Bug::kNoResignation && worker.chance().Of(0.2)) {
    worker.Succeed(std::move(operation));
    co_return co_await worker.Sleep(kQueueWait);
  }
  const auto reply = co_await worker.client().AsyncResign(leader, use_awaitable);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  worker.Succeed(std::move(operation));
}

class ElectionWorkload : public Workload {
 public:
  void Start(Run& run) override {
    for (int i = 0; i < kElectionObservers; ++i) {
      observers_.push_back(std::make_unique<ElectionObserver>(run, run.settings.clients + i));
    }
  }

  bool SharesClients() const override { return false; }

  awaitable<void> Next(Worker& worker) override {
    co_await worker.Read(ElectionKey(worker), Form::kText, kStrong);
    co_await AskForLeader(worker);
    if (worker.chance().Of(0.05)) co_return co_await DeleteHoldersKey(worker, ElectionKey(worker));
    const bool stalls = worker.chance().Of(0.02);
    const std::chrono::milliseconds ttl = stalls ? kShortestTtl : kHolderTtl;
    ElectedLeader leader = co_await Campaign(worker, ttl);
    if (!leader) co_return;
    Hold hold{ElectionKey(worker), leader.fencing_token(), leader.Held(), leader.session()};
    co_await WorkAsHolder(worker, hold);
    if (!stalls || worker.run().stopping) {
      co_return co_await Resign(worker, hold, std::move(leader));
    }
    co_await Stall(worker);
    hold.session = {};  // it belonged to the client that has stopped
    co_await WriteAsHolder(worker, hold);
  }

 private:
  std::vector<std::unique_ptr<ElectionObserver>> observers_;
};

}  // namespace

std::unique_ptr<Workload> MakeElection(const std::string& /*prefix*/) {
  return std::make_unique<ElectionWorkload>();
}

}  // namespace quorate::workload
