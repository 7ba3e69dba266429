#include "src/etcd_api/auth/policy_editor.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <system_error>
#include <utility>

#include "src/etcd_access/bcrypt.h"

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::seconds kPolicyCatchUpTimeout{5};
constexpr std::chrono::seconds kMaxEditWait{60};
constexpr std::chrono::milliseconds kCommonJobPollInterval{20};
// A policy has up to 1 MiB, and a connection may have 16 MiB of unread replies.
constexpr std::size_t kMaxPolicyReads = 12;

Status TooManyEditsStatus() {
  return EtcdError(Code::kResourceExhausted, "too many requests",
                   "too many changes of users and roles are waiting. This one was not made");
}

bool IsAbandoned(const PolicyEditor::Job& job) {
  const Call& call = *job.exchange->call;
  const auto now = Call::Clock::now();
  return call.ended() || now > call.deadline().value_or(now) || now - job.arrived > kMaxEditWait;
}

bool ChangesNothing(const AccessChange& change) {
  return change.users.empty() && change.roles.empty() && change.removed_users.empty() &&
         change.removed_roles.empty() && !change.enforced.has_value();
}

}  // namespace

template <typename Step, typename... Arguments>
auto PolicyEditor::Then(Step step, Arguments... arguments) {
  return [weak = weak_from_this(), step, arguments...](const auto&... result) {
    if (const auto self = weak.lock()) std::invoke(step, *self, arguments..., result...);
  };
}

template <typename Reason>
void PolicyEditor::Fail(Queue& queue, const Reason& reason) {
  Pop(queue).exchange->Fail(reason);
}

PolicyEditor::PolicyEditor(const Node& node, Client& own, Callers& callers)
    : node_(node),
      callers_(callers),
      catch_up_([&node, &own](SharedRead<HistoryPage>::Done done) {
        own.AsyncReadHistory({.timeout = kPolicyCatchUpTimeout, .node = node.id}, std::move(done));
      }),
      shared_(node.shared->Get<Shared>()) {}

void PolicyEditor::Read(const ExchangePtr& exchange, SharedRead<Access>::Done done) {
  catch_up_.Then([this, exchange, done = std::move(done)](const Result<HistoryPage>& state) {
    if (!state) return done(std::unexpected(state.error()));
    node_.reported.Record(state->certificate.applied_index);
    exchange->client().AsyncReadAccess(
        exchange->options<CallOptions>().Node(node_.id),
        Then([exchange, done](PolicyEditor& self, const Result<Access>& access) {
          // The log has received a further change of the caller's own permissions.
          const bool outdated = !access && access.error().code == ErrorCode::kNotCaughtUp;
          outdated && !exchange->call->ended() ? self.Read(exchange, done) : done(access);
        }));
  });
}

// Only administrators get a place in the queue.
void PolicyEditor::Submit(Job job) {
  const ExchangePtr exchange = job.exchange;
  if (!callers_.supports_users()) return exchange->Fail(NoMemberTlsStatus());
  if (!exchange->call->request().secure) {
    return exchange->Fail(
        OwnError(Code::kFailedPrecondition,
                 "changing users and roles requires TLS. Use an https:// endpoint"));
  }
  Read(exchange, [this, job = std::move(job)](const Result<Access>& access) mutable {
    if (!access) return job.exchange->Fail(access.error());
    const auto allowed = policy::ValidateAdministrator(*access);
    if (!allowed) return job.exchange->Fail(allowed.error());
    if (shared_->jobs >= kMaxQueuedEdits) return job.exchange->Fail(TooManyEditsStatus());
    job.exchange->permit.LeaveLane();
    Enqueue(job);
  });
}

void PolicyEditor::Enqueue(Job job) {
  Queue& queue = queues_[job.queue];
  queue.push_back(std::move(job));
  ++shared_->jobs;
  if (queue.size() == 1) Start(queue);
}

void PolicyEditor::Start(Queue& queue) {
  if (!queue.front().password) return Attempt(queue);
  to_hash_.push_back(&queue);
  if (to_hash_.size() == 1) HashNextPassword();
}

void PolicyEditor::HashNextPassword() {
  Queue& queue = *to_hash_.front();
  const auto finish = [&loop = node_.loop, done = Then(&PolicyEditor::OnHashed, std::ref(queue))](
                          const std::string& hash) {
    boost::asio::post(loop, [done, hash] { done(hash); });
  };
  if (IsAbandoned(queue.front())) return finish({});
  try {
    hashing_ = std::async(std::launch::async, [finish, shared = shared_,
                                               password = queue.front().password.value_or("")] {
      const MutexLock lock(shared->hashing);
      finish(etcd_access::BcryptHash(password));
    });
  } catch (const std::system_error&) {
    finish({});
  }
}

void PolicyEditor::OnHashed(Queue& queue, const std::string& hash) {
  to_hash_.pop_front();
  if (!to_hash_.empty()) HashNextPassword();
  if (hash.empty() && !IsAbandoned(queue.front())) {
    return Fail(queue, OwnError(Code::kUnavailable, "this node cannot hash the password"));
  }
  queue.front().password_hash = hash;
  Attempt(queue);
}

void PolicyEditor::Attempt(Queue& queue) {
  if (IsAbandoned(queue.front())) return Fail(queue, TooManyEditsStatus());
  to_read_.emplace(queue.front().arrived, &queue);
  StartReads();
}

Call::Clock::time_point PolicyEditor::EarliestCommonJob() {
  const MutexLock lock(shared_->mutex);
  const auto common = queues_.find("");
  auto earliest =
      common != queues_.end() ? common->second.front().arrived : Call::Clock::time_point::max();
  shared_->common_jobs[this] = earliest;
  for (const auto& [editor, arrived] : shared_->common_jobs) earliest = std::min(earliest, arrived);
  return earliest;
}

// Any other change can defeat one in a common queue, so later jobs wait until it is done.
void PolicyEditor::StartReads() {
  const Call::Clock::time_point earliest = EarliestCommonJob();
  while (reading_ < kMaxPolicyReads && !to_read_.empty()) {
    if (earliest < to_read_.begin()->first) {
      retry_timer_.expires_after(kCommonJobPollInterval);
      retry_timer_.async_wait(
          [retry = Then(&PolicyEditor::StartReads)](const boost::system::error_code& error) {
            if (!error) retry();
          });
      return;
    }
    Queue& queue = *to_read_.extract(to_read_.begin()).mapped();
    ++reading_;
    Read(queue.front().exchange, Then(&PolicyEditor::OnRead, std::ref(queue)));
  }
}

void PolicyEditor::OnRead(Queue& queue, const Result<Access>& access) {
  --reading_;
  StartReads();
  if (IsAbandoned(queue.front())) return Fail(queue, TooManyEditsStatus());
  if (!access) return Fail(queue, access.error());
  if (const auto allowed = policy::ValidateAdministrator(*access); !allowed) {
    return Fail(queue, allowed.error());
  }
  const Job& job = queue.front();
  policy::Edit change = job.plan(*access, job.password_hash);
  if (!change) return Fail(queue, change.error());
  if (ChangesNothing(*change)) return Succeed(queue, access->index);
  change->based_on = *access;
  job.exchange->user->client.AsyncChangeAccess(
      *change, job.exchange->options<CallOptions>(),
      Then(&PolicyEditor::OnWritten, std::ref(queue), !change->removed_roles.empty()));
}

// Removals of different roles conflict if a user has both, so they are repeated one at a time.
void PolicyEditor::OnWritten(Queue& queue, bool removes_role, const Result<WriteReply>& reply) {
  if (reply) return Succeed(queue, reply->revision);
  if (reply.error().code != ErrorCode::kCompareFailed) return Fail(queue, reply.error());
  if (!removes_role || queue.front().queue.empty()) return Attempt(queue);
  Job job = Pop(queue);
  job.queue.clear();
  Enqueue(std::move(job));
}

// The response waits until this port identifies callers by the new policy.
void PolicyEditor::Succeed(Queue& queue, std::uint64_t index) {
  callers_.CatchUpAndReadAccess(
      [exchange = Pop(queue).exchange, index](const Result<Access>& /*access*/) {
        pb::AuthEnableResponse response;  // the response of every change has only a header
        exchange->SetLatestHeader(index, *response.mutable_header());
        exchange->Reply(response);
      });
}

PolicyEditor::Job PolicyEditor::Pop(Queue& queue) {
  Job job = std::move(queue.front());
  queue.pop_front();
  --shared_->jobs;
  if (queue.empty()) {
    queues_.erase(job.queue);
  } else {
    boost::asio::post(node_.loop, Then(&PolicyEditor::Start, std::ref(queue)));
  }
  StartReads();
  return job;
}

}  // namespace quorate::etcd_api
