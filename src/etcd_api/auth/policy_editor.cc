#include "src/etcd_api/auth/policy_editor.h"

#include <boost/asio/post.hpp>
#include <chrono>
#include <system_error>
#include <utility>

#include "src/etcd_access/bcrypt.h"

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::seconds kPolicyCatchUpTimeout{5};
constexpr std::chrono::seconds kMaxEditWait{60};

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

template <typename Step>
auto PolicyEditor::Then(Step step) {
  return [weak = weak_from_this(), step](const auto&... result) {
    if (const auto self = weak.lock()) std::invoke(step, *self, result...);
  };
}

template <typename Reason>
void PolicyEditor::Fail(const Reason& reason) {
  jobs_.front().exchange->Fail(reason);
  Next();
}

PolicyEditor::PolicyEditor(const Node& node, Client& own, Callers& callers)
    : node_(node), callers_(callers), catch_up_([&node, &own](SharedRead<HistoryPage>::Done done) {
        own.AsyncReadHistory({.timeout = kPolicyCatchUpTimeout, .node = node.id}, std::move(done));
      }) {}

void PolicyEditor::Read(const ExchangePtr& exchange, SharedRead<Access>::Done done) {
  catch_up_.Then([this, exchange, done = std::move(done)](const Result<HistoryPage>& state) {
    if (!state) return done(tl::make_unexpected(state.error()));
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
  Read(exchange, [this, job = std::move(job)](const Result<Access>& access) {
    if (!access) return job.exchange->Fail(access.error());
    const auto allowed = policy::ValidateAdministrator(*access);
    allowed ? Enqueue(job) : job.exchange->Fail(allowed.error());
  });
}

void PolicyEditor::Enqueue(Job job) {
  if (jobs_.size() >= kMaxQueuedEdits) return job.exchange->Fail(TooManyEditsStatus());
  job.exchange->turn.End();
  jobs_.push_back(std::move(job));
  if (jobs_.size() == 1) Start();
}

void PolicyEditor::Start() {
  const Job& job = jobs_.front();
  if (IsAbandoned(job) || !job.password) return Attempt();
  HashPassword(*job.password);
}

void PolicyEditor::HashPassword(std::string password) {
  try {
    hashing_ = std::async(std::launch::async, [&loop = node_.loop, password = std::move(password),
                                               done = Then(&PolicyEditor::OnHashed)] {
      boost::asio::post(loop, [done, hash = etcd_access::BcryptHash(password)] { done(hash); });
    });
  } catch (const std::system_error&) {
    OnHashed({});
  }
}

void PolicyEditor::OnHashed(const std::string& hash) {
  if (hash.empty()) return Fail(OwnError(Code::kUnavailable, "this node cannot hash the password"));
  jobs_.front().password_hash = hash;
  Attempt();
}

void PolicyEditor::Attempt() {
  if (IsAbandoned(jobs_.front())) return Fail(TooManyEditsStatus());
  Read(jobs_.front().exchange, Then(&PolicyEditor::OnRead));
}

void PolicyEditor::OnRead(const Result<Access>& access) {
  if (!access) return Fail(access.error());
  if (const auto allowed = policy::ValidateAdministrator(*access); !allowed) {
    return Fail(allowed.error());
  }
  const Job& job = jobs_.front();
  policy::Edit change = job.plan(*access, job.password_hash);
  if (!change) return Fail(change.error());
  if (ChangesNothing(*change)) return Succeed(access->index);
  change->after = access->index;
  job.exchange->user->client.AsyncChangeAccess(*change, job.exchange->options<CallOptions>(),
                                               Then(&PolicyEditor::OnWritten));
}

void PolicyEditor::OnWritten(const Result<WriteReply>& reply) {
  if (reply) return Succeed(reply->revision);
  reply.error().code == ErrorCode::kCompareFailed ? Attempt() : Fail(reply.error());
}

// The response waits until this port identifies callers by the new policy.
void PolicyEditor::Succeed(std::uint64_t index) {
  callers_.CatchUpAndReadAccess(
      [exchange = jobs_.front().exchange, index](const Result<Access>& /*access*/) {
        pb::AuthEnableResponse response;  // the response of every change has only a header
        exchange->SetLatestHeader(index, *response.mutable_header());
        exchange->Reply(response);
      });
  Next();
}

void PolicyEditor::Next() {
  jobs_.pop_front();
  if (!jobs_.empty()) boost::asio::post(node_.loop, Then(&PolicyEditor::Start));
}

}  // namespace quorate::etcd_api
