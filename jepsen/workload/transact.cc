// Client::Transact on a few small ranges, whose keys are inserted, overwritten and deleted.
//
// Each writing transaction also puts a receipt. At the end, the receipts show which of the
// unacknowledged transactions committed, and at which index.
#include <string>
#include <utility>
#include <vector>

#include "client/common/shell_word.h"
#include "jepsen/workload/keys.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

constexpr const char* kHistoryPrefix = "txn/";  // also in harness/plan.py
constexpr std::uint64_t kKeysPerGroup = 8;
constexpr int kFinalScanAttempts = 20;

// A step before it is executed. Steps on one key use `range.first`.
struct PlannedStep {
  enum class Kind : std::uint8_t { kGet, kScan, kPut, kDelete, kClear };

  Kind kind = Kind::kGet;
  Range range;
  std::uint64_t limit = 0;
  bool other_form = false;  // of a get, a put or a delete, with the same effect

  bool writes() const { return kind != Kind::kGet && kind != Kind::kScan; }
};

struct PlannedTransaction {
  std::string id;
  std::vector<PlannedStep> steps;
  bool aborts = false;
  std::string receipt;  // its key
  std::chrono::milliseconds receipt_ttl{0};
};

// The last run of a transaction's function whose reads all succeeded.
struct CompletedRun {
  Operation steps = Operation::array();
  std::uint64_t snapshot = 0;
};

PlannedStep PlanStep(Chance& chance, const std::string& group) {
  using StepKind = PlannedStep::Kind;
  const double choice = chance.Uniform();
  const std::uint64_t first = chance.Below(kKeysPerGroup);
  const std::uint64_t last = first + 1 + chance.Below(kKeysPerGroup - first);
  PlannedStep step;
  step.kind = choice < 0.4    ? StepKind::kScan
              : choice < 0.5  ? StepKind::kGet
              : choice < 0.8  ? StepKind::kPut
              : choice < 0.95 ? StepKind::kDelete
                              : StepKind::kClear;
  step.range = {group + '/' + std::to_string(first), group + '/' + std::to_string(last)};
  if (step.kind == StepKind::kScan && chance.Of(0.6)) step.range = Range::Prefix(group + '/');
  if (step.kind == StepKind::kScan && chance.Of(0.2)) step.limit = 1 + chance.Below(3);
  return step;
}

Operation RangeStep(const char* kind, const Range& range, const std::vector<Item>& items) {
  Operation found = Operation::object();
  for (const Item& item : items) found[item.key] = item.value;
  return Operation::array({kind, Operation::array({range.first, range.last}), std::move(found)});
}

Operation GetAmongOthers(Txn& txn, const std::string& key) {
  const auto items = txn.MultiGet({key + "-absent", key});
  if (!items) return nullptr;
  const Operation value = items->empty() ? Operation() : Operation(items->front().value);
  return Operation::array({"r", key, value});
}

// Returns the step as the history has it, or null if its read failed.
Operation RunStep(Txn& txn, const PlannedStep& step, const std::string& value) {
  const std::string& key = step.range.first;
  switch (step.kind) {
    case PlannedStep::Kind::kGet: {
      if (step.other_form) return GetAmongOthers(txn, key);
      const auto got = txn.Get(key);
      if (!got) return nullptr;
      return Operation::array({"r", key, got->found ? Operation(got->value) : Operation()});
    }
    case PlannedStep::Kind::kScan: {
      const auto items = txn.Scan(step.range, {.limit = step.limit});
      if (!items) return nullptr;
      Range covered = step.range;
      if (step.limit != 0 && items->size() == step.limit) covered.last = items->back().key + '\0';
      return RangeStep("scan", covered, *items);
    }
    case PlannedStep::Kind::kPut:
      txn.Put(key, value, {.keep_expiry = step.other_form});
      return Operation::array({"w", key, value});
    case PlannedStep::Kind::kDelete:
      step.other_form ? txn.DeleteRange(Range::Key(key)) : txn.Delete(key);
      return Operation::array({"w", key, nullptr});
    case PlannedStep::Kind::kClear:
      break;
  }
  txn.DeleteRange(step.range);
  return RangeStep("clear", step.range, {});
}

// Values name the attempt, so an attempt that commits unnoticed shows in later reads.
void RunTransaction(Txn& txn, const PlannedTransaction& plan, CompletedRun& completed) {
  const std::string attempt = plan.id + '@' + std::to_string(txn.snapshot().index);
  Operation steps = Operation::array();
  bool writes = false;
  for (const PlannedStep& step : plan.steps) {
    steps.push_back(RunStep(txn, step, attempt + '.' + std::to_string(steps.size())));
    if (steps.back().is_null()) return;
    writes |= step.writes();
  }
  if (writes) txn.Put(plan.receipt, attempt, {.ttl = plan.receipt_ttl});
  if (plan.aborts) txn.Abort();
  completed.steps = std::move(steps);
  completed.snapshot = txn.snapshot().index;
}

// An ordinary scan. Returns whether it succeeded.
awaitable<bool> ScanRange(Worker& worker, Range range, bool strong) {
  Operation operation = worker.Begin("read", "");
  ReadOptions read;
  if (strong) {
    operation["level"] = "strong";
    read.timeout = worker.run().settings.timeout;
  } else {
    read = worker.ChooseRead(operation);
  }
  const ScanOptions options = ChooseScanOptions(worker.variety(), read, /*least_items=*/1);
  const auto page = co_await worker.client().AsyncScanAll(range, options, use_awaitable);
  if (!page) {
    worker.Fail(std::move(operation), page.error());
    co_return false;
  }
  operation["value"] = Operation::array({RangeStep("scan", range, page->items)});
  worker.Succeed(std::move(operation), page->certificate);
  co_return true;
}

class Transact : public Workload {
 public:
  explicit Transact(const std::string& prefix) : groups_(prefix + kHistoryPrefix + 'g', 4, 200) {}

  // History makes writes more expensive, so enabling it is left to the cluster's owner.
  awaitable<std::string> Prepare(Worker& worker) override {
    ReadOptions options;
    options.timeout = std::chrono::seconds(20);
    const auto page = co_await worker.client().AsyncReadHistory(options, use_awaitable);
    if (!page) co_return page.error().detail;
    const std::string needed = worker.Key(kHistoryPrefix);
    if (page->status.enabled && needed.starts_with(page->status.prefix)) co_return "";
    co_return "this workload needs history: run `quorate history on --prefix " + ShellWord(needed) +
        '`';
  }

  awaitable<void> Next(Worker& worker) override {
    if (worker.chance().Of(0.3)) {
      co_await ScanGroup(worker, groups_.ForRead(worker.chance()), false);
    } else {
      co_await TransactOnce(worker);
    }
  }

  // The receipts come last: a transaction without one has then affected no recorded read.
  awaitable<void> Conclude(Worker& worker) override {
    int failures = 0;
    for (const std::string& group : groups_.Recent()) {
      for (;;) {
        const bool served = co_await ScanGroup(worker, group, true);
        if (served) break;
        if (++failures == kFinalScanAttempts) co_return;
      }
    }
    co_await ReadAll(worker, unacknowledged_, Form::kText);
  }

 private:
  static awaitable<bool> ScanGroup(Worker& worker, const std::string& group, bool strong) {
    return ScanRange(worker, Range::Prefix(group + '/'), strong);
  }

  PlannedTransaction Plan(Worker& worker, std::uint64_t number) {
    Chance& chance = worker.chance();
    PlannedTransaction plan;
    plan.id = std::to_string(number);
    plan.receipt = worker.Key(kHistoryPrefix) + "receipts/" + plan.id;
    if (worker.variety().Of(0.1)) plan.receipt_ttl = std::chrono::years(1);  // outlasts any test
    plan.aborts = chance.Of(0.05);
    const std::string group = groups_.ForWrite(chance);
    for (std::uint64_t left = 2 + chance.Below(3); left > 0; --left) {
      plan.steps.push_back(PlanStep(chance, chance.Of(0.1) ? groups_.ForRead(chance) : group));
      plan.steps.back().other_form = worker.variety().Of(0.3);
    }
    return plan;
  }

  awaitable<void> TransactOnce(Worker& worker) {
    Operation operation = worker.Begin("transaction", "");
    const PlannedTransaction plan = Plan(worker, operation.at("op").get<std::uint64_t>());
    const WriteOptions chosen = co_await worker.ChooseWrite(operation);
    auto options = ForAllAttempts<TransactOptions>(worker.run(), operation, chosen);
    options.max_attempts = static_cast<int>(worker.variety().Below(2) * 3);
    CompletedRun completed;
    const TransactFunction function([&](Txn& txn) { RunTransaction(txn, plan, completed); });
    const auto reply = co_await worker.client().AsyncTransact(function, options, use_awaitable);
    operation["value"] = std::move(completed.steps);
    if (reply) operation["attempts"] = reply->attempts;
    if (reply && !reply->committed) {
      operation["f"] = "read";
      operation["level"] = "strong";
      co_return worker.SucceedAt(std::move(operation), reply->revision);
    }
    operation["key"] = plan.receipt;
    operation["snapshot"] = completed.snapshot;
    if (!reply) {
      unacknowledged_.push_back(plan.receipt);
      co_return worker.Fail(std::move(operation), reply.error());
    }
    operation["revision"] = reply->revision;
    worker.Succeed(std::move(operation));
  }

  Keys groups_;
  std::vector<std::string> unacknowledged_;  // the keys of their receipts
};

}  // namespace

std::unique_ptr<Workload> MakeTransact(const std::string& prefix) {
  return std::make_unique<Transact>(prefix);
}

}  // namespace quorate::workload
