// One call of an HTTP/2 connection to the etcd port, with the steps that all methods share.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <string_view>

#include "client/testing/faults/injector.h"
#include "tools/app_test/etcd/etcd_calls.h"
#include "tools/app_test/etcd/etcd_encoding.h"
#include "tools/app_test/etcd/http2_peer.h"

namespace quorate::tools::app_test {

struct GrpcConnection {
  Http2Peer& client;
  Http2Peer& node;
  faults::Injector& injector;
  int endpoint;  // as in Staleness
  std::string client_name;
  std::uint16_t source_port;
};

struct GrpcResponse : faults::HttpMessage {
  std::optional<Http2Fields> trailers{};  // absent if the response is incomplete

  // Waits for the end of the stream, and closes it.
  static GrpcResponse ReceiveFrom(Http2Stream& node);
};

// Only one thread may read the requests. Any thread may call the other functions.
class GrpcCall {
 public:
  GrpcCall(const GrpcConnection& connection, Http2Stream& client);

  const GrpcConnection& connection() const { return connection_; }
  faults::Injector& injector() const { return connection_.injector; }
  Http2Stream& client() const { return client_; }
  const Http2Fields& headers() const { return headers_; }
  const EtcdEncoding& encoding() const { return encoding_; }
  const std::string& method() const { return encoding_.method(); }
  bool has_failed() const { return has_failed_; }

  // Returns nullopt after the last one. A malformed rest counts as one, so that the node sees it.
  std::optional<EtcdMessage> NextRequest();
  EtcdRequest Describe(const EtcdMessage& request) const;
  // Takes steps 2 to 4 of the injector. Returns false if the message must not be passed on.
  bool Admit(faults::ActiveCall& active);
  // Takes step 5.
  void AwaitReply(const faults::ActiveCall& active) const;
  // Starts a call with one request at the node.
  Http2Peer::StreamPtr Forward(const Http2Fields& headers, std::string_view request) const;

  // Returns the response in Protobuf's encoding. Later reads at this endpoint include its revision.
  std::string NoteResponse(std::string_view body) const;
  // Calls NoteResponse(), and records whether the client still waits.
  faults::WriteOutcome NoteOutcome(const faults::ActiveCall& active,
                                   const GrpcResponse& response) const;
  // Sends the headers and the body.
  void Reply(const GrpcResponse& response) const;
  // Fails without trailers.
  void Finish(const std::optional<Http2Fields>& trailers);
  // Ends the call as a broken connection does. The connection stays open if it has other calls.
  void Fail();
  // Sends the error of `active` instead, if it has one.
  void Fail(const faults::ActiveCall& active);

 private:
  const GrpcConnection& connection_;
  Http2Stream& client_;
  Http2Fields headers_;
  const EtcdEncoding encoding_;
  std::string unread_;
  std::atomic<bool> has_failed_ = false;
};

}  // namespace quorate::tools::app_test
