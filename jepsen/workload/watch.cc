// The watch workload: clients change keys and follow the changes. The watches are shared: any
// client resumes one from its last position, on any node. Long-lived watchers run beside them.
#include <memory>
#include <vector>

#include "jepsen/workload/followers.h"
#include "jepsen/workload/keys.h"
#include "jepsen/workload/padding.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

using std::chrono::milliseconds;

constexpr std::size_t kWatches = 5;
constexpr std::uint64_t kMaxPauseMs = 4'000;

Range WatchedRange(const Run& run) {
  return Range::Prefix(run.settings.prefix + "w/");
}

awaitable<void> Write(Worker& worker, std::string key) {
  Operation operation = worker.Begin("write", key);
  const std::string value = "v" + std::to_string(operation.at("op").get<std::uint64_t>());
  operation["value"] = value;
  const WriteOptions options = co_await worker.ChooseWrite(operation);
  Change put = Change::Put(key, PadToSize(value, worker.run().settings.value_bytes));
  if (worker.chance().Of(0.1)) {
    put.ttl = milliseconds(20 + worker.chance().Below(1'000));
    operation["ttl_us"] = std::chrono::microseconds(put.ttl).count();
  }
  CallForms forms = worker.forms(operation);
  const auto reply = co_await forms.Apply(put, options);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  worker.Succeed(std::move(operation), *reply);
}

awaitable<void> Delete(Worker& worker, std::string key) {
  Operation operation = worker.Begin("delete", key);
  const WriteOptions options = co_await worker.ChooseWrite(operation);
  const Change change = Change::Delete(key);
  CallForms forms = worker.forms(operation);
  const auto reply = co_await forms.Apply(change, options);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  operation["result"] = reply->found == Found::kYes ? 1 : 0;
  worker.Succeed(std::move(operation), *reply);
}

// Returns the token from which to resume, or an empty token if the changes have been compacted.
awaitable<Token> FetchNextPage(Worker& worker, Token from) {
  const Settings& settings = worker.run().settings;
  Operation operation = worker.Begin("watch", "");
  operation["value"] = from.index;
  WatchOptions options;
  ChooseLabels(worker.variety(), options);
  options.from = from;
  options.previous = worker.variety().Of(0.3);
  options.quiet = settings.timeout / 4;  // the call times out after four quiet periods
  if (!settings.nodes.empty() && worker.chance().Of(0.5)) {
    options.node = settings.nodes[worker.chance().Below(settings.nodes.size())];
    operation["node"] = options.node;
  }
  const auto page =
      co_await worker.client().AsyncNextChanges(WatchedRange(worker.run()), options, use_awaitable);
  if (!page) {
    const bool compacted = page.error().code == ErrorCode::kCompacted;
    worker.Fail(std::move(operation), page.error());
    co_return compacted ? Token{} : from;
  }
  if (page->certificate.node == 0) {  // The library reports trouble when no node answers.
    worker.Refuse(std::move(operation), "DEADLINE", page->trouble);
    co_return from;
  }
  operation["result"] = Operation::array();
  AppendChanges(page->changes, operation["result"]);
  Certificate proof = page->certificate;
  proof.applied_index = page->next.index;
  proof.entry_term = page->next.term;
  if (!page->age) proof.age.reset();  // more changes are pending
  worker.Succeed(std::move(operation), proof);
  co_return page->next;
}

class Watch : public Workload {
 public:
  explicit Watch(const std::string& prefix) : keys_(prefix + "w/", 20, 50) {}

  void Start(Run& run) override {
    followers_ = std::make_unique<Followers>(run, WatchedRange(run));
  }

  awaitable<void> Next(Worker& worker) override {
    const double choice = worker.chance().Uniform();
    if (choice < 0.2 && !idle_watches_.empty()) {
      co_await Follow(worker);
    } else if (choice < 0.5) {
      co_await worker.Read(keys_.ForRead(worker.chance()), Form::kText);
    } else if (choice < 0.9) {
      co_await Write(worker, keys_.ForWrite(worker.chance()));
    } else {
      co_await Delete(worker, keys_.ForWrite(worker.chance()));
    }
  }

  // Brings every watch up to the end of the log.
  awaitable<void> Conclude(Worker& worker) override {
    const Token end = co_await ScanAndStartWatch(worker, WatchedRange(worker.run()));
    for (Token watch : idle_watches_) {
      for (int pages = 0; pages < 100 && watch && watch.index < end.index; ++pages) {
        watch = co_await FetchNextPage(worker, watch);
      }
    }
    co_await followers_->AwaitIndex(worker, end.index);
  }

 private:
  awaitable<void> Follow(Worker& worker) {
    std::swap(idle_watches_[worker.chance().Below(idle_watches_.size())], idle_watches_.back());
    Token watch = idle_watches_.back();
    idle_watches_.pop_back();
    if (worker.chance().Of(0.02)) {
      co_await worker.Sleep(milliseconds(worker.chance().Below(kMaxPauseMs)));
    }
    if (watch) {
      watch = co_await FetchNextPage(worker, watch);
    } else {
      watch = co_await ScanAndStartWatch(worker, WatchedRange(worker.run()));
    }
    idle_watches_.push_back(watch);
  }

  Keys keys_;
  std::vector<Token> idle_watches_{kWatches};  // positions of the watches not in use
  std::unique_ptr<Followers> followers_;
};

}  // namespace

std::unique_ptr<Workload> MakeWatch(const std::string& prefix) {
  return std::make_unique<Watch>(prefix);
}

}  // namespace quorate::workload
