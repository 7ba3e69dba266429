#include <cstdint>
#include <cstring>
#include <random>
#include <string>
#include <thread>

#include "jepsen/workload/job_queue/keys.h"
#include "jepsen/workload/job_queue/roles.h"
#include "quorate/client.h"

namespace quorate::job_queue {
namespace {

constexpr milliseconds kWorkerTtl{3'000};
constexpr double kAbandonedShare = 0.05;

// A worker for the lifetime of one lease. After any failure it leaves its claim to expire.
class LeasedWorker {
 public:
  LeasedWorker(Context& context, Client& client) : context_(context), client_(client) {}

  bool Register() {
    const auto lease = client_.GrantLease(kWorkerTtl);
    if (!Succeeded(lease)) return false;
    const auto keeper = client_.KeepLeaseAlive(lease->id);
    if (!Succeeded(keeper)) return false;
    keeper_ = *keeper;
    key_ = kWorkers + std::to_string(lease->id);
    return Succeeded(client_.Put(key_, "idle", {.lease = lease->id}));
  }

  // Returns whether the worker continues with this lease.
  bool Step(bool abandon) {
    if (!Succeeded(client_.Transact([this](Txn& txn) { Claim(txn); }))) return false;
    if (job_.empty()) return !keeper_.lost();
    if (!Succeeded(client_.Transact([this](Txn& txn) { Begin(txn); })) || abandon) return false;
    std::this_thread::sleep_for(kStepPause);
    const auto done = client_.Transact([this](Txn& txn) { Complete(txn); });
    if (done && done->committed) context_.Record("complete", {{"job", job_}});
    return Succeeded(done) && RecordRegistration();
  }

  bool password_rejected() const { return password_rejected_; }

 private:
  template <typename T>
  bool Succeeded(const Result<T>& result) {
    password_rejected_ = !result && result.error().password_rejected();
    return result.has_value();
  }

  void Claim(Txn& txn) {
    job_.clear();
    const auto pending = txn.Scan(Range::Prefix(kPending));
    if (!pending) return;
    for (const Item& item : *pending) {
      const std::string job = item.key.substr(std::strlen(kPending));
      const auto claim = txn.Get(kClaims + job);
      if (!claim) return;
      if (claim->found) continue;
      job_ = job;
      return txn.Put(kClaims + job, "claimed", {.lease = keeper_.id()});
    }
  }

  bool HasClaim(Txn& txn) const {
    const auto claim = txn.Get(kClaims + job_);
    return claim && claim->lease == keeper_.id();
  }

  void Begin(Txn& txn) const {
    if (!HasClaim(txn)) return;
    txn.Put(kClaims + job_, "running", {.keep_expiry = true});
    txn.Put(key_, job_, {.keep_expiry = true});
  }

  void Complete(Txn& txn) const {
    if (!HasClaim(txn)) return;
    txn.Delete(kClaims + job_);
    txn.Delete(kPending + job_);
    txn.Increment(kDone + job_, 1);
    txn.Increment(kCompleted, 1);
  }

  bool RecordRegistration() {
    const auto got = client_.Get(key_);
    if (!Succeeded(got) || keeper_.lost()) return false;
    context_.Record(
        "renewed",
        {{"key", key_}, {"by", "lease"}, {"found", got->found}, {"expires", got->lease != 0}});
    return true;
  }

  Context& context_;
  Client& client_;
  LeaseKeeper keeper_;
  std::string key_;
  std::string job_;
  bool password_rejected_ = false;
};

void WorkUntilRejected(const std::stop_token& stop, Context& context, std::mt19937_64& random) {
  Client client(context.WithPassword());
  std::bernoulli_distribution abandon(kAbandonedShare);
  while (!stop.stop_requested()) {
    LeasedWorker worker(context, client);
    bool working = worker.Register();
    do {
      working = working && worker.Step(abandon(random) && !context.stopping());
      std::this_thread::sleep_for(kStepPause);
    } while (working && !stop.stop_requested());
    if (worker.password_rejected()) return;
  }
}

}  // namespace

void RunWorker(const std::stop_token& stop, Context& context, int number) {
  std::seed_seq seed{context.Number("seed"), std::int64_t{number}};
  std::mt19937_64 random(seed);
  while (!stop.stop_requested()) WorkUntilRejected(stop, context, random);
}

}  // namespace quorate::job_queue
