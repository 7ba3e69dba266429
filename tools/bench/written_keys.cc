#include "tools/bench/written_keys.h"

#include <boost/asio/use_future.hpp>
#include <deque>
#include <future>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::tools {
namespace {

constexpr std::uint64_t kKeysPerWord = 64;

// Deletes single keys in pipelined transactions. A range could contain the keys of others.
class KeyRemover {
 public:
  explicit KeyRemover(Client& client) : client_(client) {}

  void Add(std::string_view key) {
    if (error_) return;
    unsent_.Then(Change::Delete(std::string(key)));
    if (++unsent_keys_ == kBatchKeys) Send();
    if (in_flight_.size() == kMaxBatches) AwaitOldest();
  }

  std::optional<Error> Finish() {
    if (unsent_keys_ > 0 && !error_) Send();
    while (!in_flight_.empty() && !error_) AwaitOldest();
    return error_;
  }

 private:
  struct Batch {
    Transaction deletes;
    std::future<Result<TransactionReply>> reply;
  };

  static constexpr std::size_t kBatchKeys = 128;  // the limit of a transaction
  static constexpr std::size_t kMaxBatches = 16;
  static constexpr int kRetries = 2;  // to outlast a failover

  void Send() {
    auto reply = client_.AsyncExecute(unsent_, WriteOptions(), boost::asio::use_future);
    in_flight_.push_back({.deletes = std::exchange(unsent_, {}), .reply = std::move(reply)});
    unsent_keys_ = 0;
  }

  void AwaitOldest() {
    Batch& batch = in_flight_.front();
    Result<TransactionReply> reply = batch.reply.get();
    for (int retry = 0; retry < kRetries && !reply; ++retry) reply = client_.Execute(batch.deletes);
    if (!reply) error_ = reply.error();
    in_flight_.pop_front();
  }

  Client& client_;
  Transaction unsent_;
  std::size_t unsent_keys_ = 0;
  std::deque<Batch> in_flight_;
  std::optional<Error> error_;
};

}  // namespace

WrittenKeys::WrittenKeys(const Workload& workload)
    : workload_(workload), bits_((workload.keys() / kKeysPerWord) + 1) {}

void WrittenKeys::Add(const Workload::Operation& write) {
  AddKey(write.key);
  if (write.kind == Workload::Kind::kTransaction) AddKey((write.key + 1) % workload_.keys());
}

void WrittenKeys::AddKey(std::uint64_t number) {
  if (number < workload_.keys()) {
    const std::uint64_t bit = std::uint64_t{1} << (number % kKeysPerWord);
    bits_[number / kKeysPerWord].fetch_or(bit, std::memory_order_relaxed);
    return;
  }
  const MutexLock lock(mutex_);
  inserted_.push_back(number);
}

std::optional<Error> WrittenKeys::Remove(Client& client) {
  KeyRemover remover(client);
  for (std::uint64_t number = 0; number < workload_.keys(); ++number) {
    const bool written = ((bits_[number / kKeysPerWord] >> (number % kKeysPerWord)) & 1) != 0;
    if (written) remover.Add(workload_.WrittenKey(number).view());
  }
  const MutexLock lock(mutex_);
  for (const std::uint64_t number : inserted_) remover.Add(workload_.WrittenKey(number).view());
  return remover.Finish();
}

}  // namespace quorate::tools
