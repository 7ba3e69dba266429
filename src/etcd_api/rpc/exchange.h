// One admitted call: the caller's client, the key space and the options of the request.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "quorate/client.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/key_space.h"
#include "src/etcd_api/rpc/node.h"
#include "src/gateway/clients/user_client.h"
#include "src/gateway/reads/local_reads.h"
#include "src/gateway/sharing/permit.h"

namespace quorate::etcd_api {

// The etcd port's deadline and errors for the waits of a call.
class CallPermit final : public gateway::Permit {
 public:
  CallPermit(boost::asio::io_context& loop, Call& call)
      : Permit(loop, call.request()), call_(call) {}

  Clock::time_point WaitDeadline() const override;

 private:
  void Reject(Rejection rejection) override;
  bool EndIfAbandoned() override;

  Call& call_;
};

struct Exchange {
  const Node& node;
  std::shared_ptr<Call> call;
  // Has the caller's permissions and quotas. It is shared by all calls of one user.
  std::shared_ptr<gateway::UserClient> user;
  std::shared_ptr<const KeySpace> keys;  // null for methods that do not need history
  std::string request_id;
  std::optional<Level> requested_level{};  // from the metadata `quorate-read`
  bool requires_leader = false;            // from the metadata `hasleader`
  gateway::LocalReads* reads = nullptr;    // of this thread; the dispatcher always sets it
  // A call with one request gets its lane and its first reservation in queued_call.h.
  mutable CallPermit permit{node.loop, *call};
  Level strong_level = kStrong;  // makes a read linearizable; a token once it has been confirmed
  Cancellation cancellation = Cancellation::Make();  // of the native calls that use options()

  bool is_confirmed() const { return strong_level.token.has_value(); }
  MemberClient& client() const { return user->For(permit.plan().lane)->client; }
  // The client for reads that wait for changes.
  Client& watch_client() const { return user->For(gateway::Lane::kWatch)->client; }

  // The size of the largest response, which the memory for clients may limit.
  std::size_t MaxResponseBytes() const;
  Status ResponseTooLargeStatus() const;

  // For one native call: almost the time until the deadline, within the port's own limit.
  std::chrono::milliseconds Timeout() const;
  // The options that all native calls have in common.
  template <typename AnyOptions>
  AnyOptions options() const {
    AnyOptions options;
    options.timeout = Timeout();
    options.request_id = request_id;
    options.cancellation = cancellation;
    options.traceparent = call->request().Header("traceparent");
    if constexpr (requires { options.caller; }) options.caller = call->request().caller();
    return options;
  }

  Call::Clock::time_point WaitDeadline() const { return permit.WaitDeadline(); }
  // For a result that was dropped: reserves memory for a message of this size. `next` is called
  // later, unless the call ends or fails first. It must own this exchange.
  void Repeat(std::size_t bytes, std::function<void()> next) const;
  // The size to reserve for a response that was dropped at `bytes`, before it was complete.
  std::size_t WithRoomToGrow(std::size_t bytes) const;
  [[nodiscard]] bool TryReserve(std::size_t bytes) const {
    return bytes <= gateway::Permit::kIncludedBytes || permit.TryReserve(call->MemoryToSend(bytes));
  }
  // Returns true if the call has memory for a message of this size. Otherwise the caller must drop
  // its result, and `again` produces it anew.
  template <typename Again>
  [[nodiscard]] bool ReserveOrRepeat(std::size_t bytes, Again again) const {
    if (TryReserve(bytes)) return true;
    Repeat(gateway::Permit::WithMargin(bytes), std::move(again));
    return false;
  }

  // Keeps the native calls from being sent or repeated. Those in flight still get their replies.
  void StopAttempts() const;

  // Every response must get its header here, which records the revision in Node::reported.
  void SetHeader(std::uint64_t revision, pb::ResponseHeader& header) const;
  // For a response without keys: raises the revision to the highest that the port has reported.
  void SetLatestHeader(std::uint64_t revision, pb::ResponseHeader& header) const;
  // Adds the certificate as response metadata, if the request chose a level.
  void AddCertificate(const Certificate& certificate, const Token& token) const;

  // Sends one message of a stream, which takes the reservation with it.
  void Send(const google::protobuf::MessageLite& response) const;
  // Each of these ends the call.
  void Reply(const google::protobuf::MessageLite& response) const;
  void Reply(Pieces response) const;
  [[gnu::cold]] void Fail(const Status& status) const;
  [[gnu::cold]] void Fail(const Error& error) const;
};

using ExchangePtr = std::shared_ptr<const Exchange>;

}  // namespace quorate::etcd_api
