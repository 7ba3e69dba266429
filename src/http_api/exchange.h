// One request to /v1/ in progress, and the handlers that serve requests. All of it runs on the HTTP
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "quorate/client.h"
#include "src/gateway/clients/client_pool.h"
#include "src/gateway/message/message.h"
#include "src/gateway/message/replies.h"
#include "src/gateway/reads/local_reads.h"
#include "src/gateway/sharing/lanes.h"
#include "src/http_api/parsing/parameters.h"
#include "src/http_api/parsing/preconditions.h"
#include "src/http_api/responder.h"

namespace quorate::http_api {

struct Exchange {
  std::shared_ptr<gateway::UserClient> user_client;
  const HttpRequest& request;  // valid until the reply is sent
  std::string key;             // the decoded {key} or {id} of the route's path
  Parameters parameters;
  Responder respond;
  const gateway::Lanes& lanes;
  std::uint64_t own_node = 0;  // the id of this node
  gateway::LocalReads* reads = nullptr;
  Preconditions preconditions{};
  Cancellation cancellation{};  // of a write, whose attempts stop when its client leaves
  std::string idempotency_key{};
  std::size_t max_result_bytes = 0;  // of a write: the most that its reservation covers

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
    write.max_result_bytes = max_result_bytes;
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

// scan.cc: GetKeys() for a range.
void StreamRange(const Exchange& exchange);

// watch.cc
void Watch(const Exchange& exchange);

// transaction.cc
void ExecuteTransaction(const Exchange& exchange);

// history.cc
void GetHistory(const Exchange& exchange);
void GetVersions(const Exchange& exchange);

// members.cc
void GetMembers(const Exchange& exchange);

// leases.cc
void GrantLease(const Exchange& exchange);
void KeepLease(const Exchange& exchange);
void RevokeLease(const Exchange& exchange);
void GetLease(const Exchange& exchange);
void GetLeases(const Exchange& exchange);

}  // namespace quorate::http_api
