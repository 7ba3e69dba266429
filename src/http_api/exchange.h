// One request to /v1/ in progress, and the handlers that serve requests. All of it runs on the HTTP
// thread.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "quorate/client.h"
#include "src/http_api/client_pool.h"
#include "src/http_api/message.h"
#include "src/http_api/parameters.h"
#include "src/http_api/preconditions.h"
#include "src/http_api/replies.h"
#include "src/http_api/reply_timer.h"
#include "src/http_api/sharing/lanes.h"

namespace quorate::http_api {

// Sends the reply to one request, and adds the headers that every reply has. It is cheap to copy,
// so that each callback can hold one.
class Responder {
 public:
  // `user_client`, which may be null, is kept alive as long as any copy exists.
  Responder(HttpReplyCallback send, std::string request_id,
            std::shared_ptr<UserClient> user_client = nullptr)
      : state_(std::make_shared<State>(
            State{std::move(send), std::move(request_id), std::move(user_client)})) {}

  ReplyTimer& timer() const { return state_->timer; }
  // For the pages of a streamed reply, which is timed until the last copy is destroyed.
  Waits& later_waits() const { return timer().later_waits(); }
  const std::string& request_id() const { return state_->request_id; }
  // These keep their arguments until the reply is sent.
  void Hold(FairQueue::Turn turn) const { state_->turn = std::move(turn); }
  void Hold(memory::Charge charge) const { state_->charge = std::move(charge); }
  void Hold(ReadConfirmer::Proof proof) const { state_->confirmed = std::move(proof); }
  // Returns the certificate to report. A read that was confirmed before its turn has the freshness
  // of that confirmation, and its own position.
  ReadReply Certify(const ReadReply& read) const {
    if (state_->confirmed == nullptr) return read;
    ReadReply proof = *state_->confirmed;
    proof.certificate.term = read.certificate.term;
    proof.certificate.applied_index = read.certificate.applied_index;
    proof.certificate.entry_term = read.certificate.entry_term;
    return proof;
  }
  // Returns a responder that only passes its reply to `next`, which may then call this one.
  Responder Through(HttpReplyCallback next) const {
    Responder inner(std::move(next), state_->request_id);
    inner.state_->is_inner = true;
    return inner;
  }
  void operator()(HttpReply reply) const {
    if (state_->is_inner) return state_->send(std::move(reply));
    state_->charge = {};
    // A failure says nothing about the size of the values.
    const bool failed = reply.status == 429 || reply.status >= 500;
    failed ? state_->turn.End() : state_->turn.EndWithReply(reply.body.size());
    state_->timer.OnReply(reply);
    reply.headers.emplace_back("X-Request-Id", state_->request_id);
    reply.headers.emplace_back("X-Content-Type-Options",
                               // A browser must not run a stored value as a script.
                               "nosniff");
    state_->send(std::move(reply));
  }

 private:
  struct State {
    HttpReplyCallback send;
    std::string request_id;
    std::shared_ptr<UserClient> user_client;
    FairQueue::Turn turn{};
    memory::Charge charge{};
    ReadConfirmer::Proof confirmed{};
    bool is_inner = false;
    ReplyTimer timer{};
  };
  std::shared_ptr<State> state_;
};

struct Exchange {
  std::shared_ptr<UserClient> user_client;
  const HttpRequest& request;  // valid until the reply is sent
  std::string key;             // the decoded {key} or {id} of the route's path
  Parameters parameters;
  Responder respond;
  const Lanes& lanes;
  Preconditions preconditions{};
  Cancellation cancellation{};  // of a write, whose attempts stop when its client leaves
  std::string idempotency_key{};
  bool keys_in_effect = false;  // this node knows that the cluster supports idempotency keys

  Client& client() const { return user_client->client; }

  // The options that all client calls have in common.
  template <typename AnyOptions>
  AnyOptions options() const {
    AnyOptions options;
    options.timeout = parameters.deadline;
    options.node = parameters.node;
    options.request_id = respond.request_id();
    options.cancellation = cancellation;
    options.traceparent = request.Header("traceparent");
    if constexpr (requires { options.caller; }) options.caller = request.caller();
    if constexpr (requires { options.idempotency_key; }) options.idempotency_key = idempotency_key;
    return options;
  }
  ReadOptions read_options() const {
    auto read = options<ReadOptions>();
    read.level = parameters.level();
    read.sla = parameters.sla;
    return read;
  }
  WriteOptions write_options() const {
    auto write = options<WriteOptions>();
    // A write pinned to one node may wait for a long time, so it does not use the shared session.
    if (parameters.node == 0) write.session = user_client->session();
    write.return_previous = parameters.return_previous;
    return write;
  }
};

using RouteHandler = void (*)(const Exchange& exchange);

// keys.cc: one key.
void GetKey(const Exchange& exchange);
void PutKey(const Exchange& exchange);
void PatchKey(const Exchange& exchange);
void DeleteKey(const Exchange& exchange);

// ranges.cc: several keys.
void GetKeys(const Exchange& exchange);
void DeleteKeys(const Exchange& exchange);

// watch.cc
void Watch(const Exchange& exchange);

// transaction.cc
void ExecuteTransaction(const Exchange& exchange);

// history.cc
void GetHistory(const Exchange& exchange);
void GetVersions(const Exchange& exchange);

// leases.cc
void GrantLease(const Exchange& exchange);
void KeepLease(const Exchange& exchange);
void RevokeLease(const Exchange& exchange);
void GetLease(const Exchange& exchange);
void GetLeases(const Exchange& exchange);

}  // namespace quorate::http_api
