// Lock and Campaign: adds a key to a queue, and waits until it is the first.
#pragma once

#include <cstdint>
#include <string>

#include "src/etcd_api/concurrency/queue.h"
#include "src/etcd_api/concurrency/waiting_call.h"

namespace quorate::etcd_api::concurrency {

// If the call ends in any other way, the key is removed again.
class Contender : public WaitingCall {
 public:
  using WaitingCall::WaitingCall;

  void OnCancelled() final;

 protected:
  struct Entry {
    std::string name;
    std::int64_t lease = 0;  // 0 asks for a new lease, which is not renewed
    std::string value;
    bool replaces_value = false;  // if the key already exists
  };

  virtual void ReplyAsFirst(std::uint64_t revision) = 0;
  // The error for a key that was deleted while it waited, usually with its lease.
  virtual Status LostKeyError() const = 0;

  Entry& entry() { return entry_; }
  std::uint64_t create_revision() const { return create_revision_; }

 private:
  void Start() final;
  void Enqueue();
  void OnEnqueued(const Result<RangeTransactionReply>& reply);
  void ReplaceValue();
  void CheckQueue();
  void OnQueue(const QueueState& queue);
  void AwaitDeletion(const std::string& key, const Token& position);
  void OnWaitFailed(const Error& error);
  void Withdraw();
  void DeleteKey();

  RangePut MakePut() const;

  Entry entry_;
  std::string native_key_;
  std::uint64_t create_revision_ = 0;  // 0 until the key is known to be in the queue
  bool polls_ = false;                 // the user has no permission to watch
  bool withdrawing_ = false;
  int failed_writes_ = 0;
};

}  // namespace quorate::etcd_api::concurrency
