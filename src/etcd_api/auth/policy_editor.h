// Reads and changes users and roles for etcd's calls, with the caller's permissions.
//
// A native change replaces whole users and roles. Each is therefore conditional on the policy that
// it was planned for, and is planned again after a conflict. A node makes one change at a time, so
// only other nodes cause conflicts, and at most one password is being hashed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>

#include "src/etcd_api/auth/callers.h"
#include "src/etcd_api/auth/policy_rules.h"
#include "src/etcd_api/rpc/exchange.h"
#include "src/etcd_api/rpc/shared_read.h"

namespace quorate::etcd_api {

class PolicyEditor : public std::enable_shared_from_this<PolicyEditor> {
 public:
  static constexpr std::size_t kMaxQueuedEdits = 1'024;

  struct Job {
    ExchangePtr exchange;
    std::function<policy::Edit(const Access& access, const std::string& password_hash)> plan;
    std::optional<std::string> password{};  // if set, it is hashed into `password_hash`
    std::string password_hash{};
    Call::Clock::time_point arrived = Call::Clock::now();
  };

  // `own` connects as the node.
  PolicyEditor(const Node& node, Client& own, Callers& callers);

  // Reads what the caller may see, including every change that has completed.
  void Read(const ExchangePtr& exchange, SharedRead<Access>::Done done);
  // Makes the change and ends the call.
  void Submit(Job job);

 private:
  void Enqueue(Job job);
  // The steps of the first job.
  void Start();
  void HashPassword(std::string password);
  void OnHashed(const std::string& hash);
  void Attempt();
  void OnRead(const Result<Access>& access);
  void OnWritten(const Result<WriteReply>& reply);
  void Succeed(std::uint64_t index);
  template <typename Reason>
  void Fail(const Reason& reason);
  void Next();
  // Returns a callback that takes the step, unless this object is gone.
  template <typename Step>
  auto Then(Step step);

  const Node& node_;
  Callers& callers_;
  SharedRead<HistoryPage> catch_up_;  // a strong read at this node
  std::deque<Job> jobs_;
  std::future<void> hashing_;  // its destructor waits for the thread
};

}  // namespace quorate::etcd_api
