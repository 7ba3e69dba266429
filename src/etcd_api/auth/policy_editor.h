// Reads and changes users and roles for etcd's calls, with the caller's permissions.
//
// A native change replaces whole users and roles. Each is therefore conditional on those that it
// was planned for, and is planned again after a conflict. Changes that would conflict share a
// queue, and the queues run concurrently. At most one password is being hashed. Each thread of the
// port has its own queues, but all wait for an earlier job in any thread's common queue.
#pragma once

#include <atomic>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/common/mutex.h"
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
    std::string queue{};  // names the user or role that it changes; empty: the common queue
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
  using Queue = std::deque<Job>;
  // For all threads of the port.
  struct Shared {
    std::atomic<std::size_t> jobs = 0;
    Mutex hashing;  // only the threads that hash take it
    Mutex mutex;
    // The arrival of the first job in each common queue.
    std::map<const PolicyEditor*, Call::Clock::time_point> common_jobs QUORATE_GUARDED_BY(mutex);
  };

  void Enqueue(Job job);
  void HashNextPassword();
  // Publishes this thread's first common job, and returns the earliest arrival of any thread's.
  Call::Clock::time_point EarliestCommonJob();
  void StartReads();
  // The steps of a queue's first job.
  void Start(Queue& queue);
  void OnHashed(Queue& queue, const std::string& hash);
  void Attempt(Queue& queue);
  void OnRead(Queue& queue, const Result<Access>& access);
  void OnWritten(Queue& queue, bool removes_role, const Result<WriteReply>& reply);
  void Succeed(Queue& queue, std::uint64_t index);
  template <typename Reason>
  void Fail(Queue& queue, const Reason& reason);
  // Removes the first job, and starts the next one or destroys the queue.
  Job Pop(Queue& queue);
  // Returns a callback that takes the step, unless this object is gone.
  template <typename Step, typename... Arguments>
  auto Then(Step step, Arguments... arguments);

  const Node& node_;
  Callers& callers_;
  SharedRead<HistoryPage> catch_up_;  // a strong read at this node
  std::map<std::string, Queue> queues_;
  const std::shared_ptr<Shared> shared_;
  std::multimap<Call::Clock::time_point, Queue*> to_read_;  // by the arrival of the first job
  std::size_t reading_ = 0;
  boost::asio::steady_timer retry_timer_{
      node_.loop};              // while another thread may hold up `to_read_`
  std::deque<Queue*> to_hash_;  // the first one's password is being hashed
  std::future<void> hashing_;   // its destructor waits for the thread
};

}  // namespace quorate::etcd_api
