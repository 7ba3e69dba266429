// A gRPC client over HTTP/2.
#pragma once

#include <google/protobuf/message_lite.h>
#include <nghttp2/nghttp2.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "tools/bench/peers/connection.h"

namespace quorate::peers {

inline constexpr std::string_view kRangeMethod = "/etcdserverpb.KV/Range";
inline constexpr std::string_view kPutMethod = "/etcdserverpb.KV/Put";
inline constexpr std::string_view kTxnMethod = "/etcdserverpb.KV/Txn";
inline constexpr std::string_view kCompactMethod = "/etcdserverpb.KV/Compact";
inline constexpr std::string_view kLeaseGrantMethod = "/etcdserverpb.Lease/LeaseGrant";
inline constexpr std::string_view kWatchMethod = "/etcdserverpb.Watch/Watch";

// An encoded message, or nullopt if the call failed.
using Reply = std::optional<std::string_view>;
using OnReply = std::function<void(Reply)>;

// Returns false if the call failed or the message is malformed.
bool ParseInto(google::protobuf::MessageLite& message, Reply reply);
// A message with the prefix that gRPC puts before it.
std::string Framed(const google::protobuf::MessageLite& message);

class GrpcConnection final : public Connection {
 public:
  GrpcConnection(boost::asio::io_context& loop, std::uint16_t port);

  void Call(std::string_view method, const google::protobuf::MessageLite& request,
            OnReply on_reply);
  // Sends the framed requests and keeps the stream open. Its end counts as a failure.
  void Stream(std::string_view method, std::string requests, OnReply on_reply);

 private:
  struct Exchange {
    std::string request;
    std::size_t sent = 0;
    std::string response;
    bool streaming = false;
    bool status_ok = false;
    OnReply on_reply;
  };

  Exchange& Submit(std::string_view method, std::string request, OnReply on_reply);
  std::size_t Consume(std::string_view input) override;
  void Produce(std::string& output) override;
  static void DeliverMessages(Exchange& stream);

  static Exchange& ExchangeOf(void* self, std::int32_t stream);
  static ssize_t OnBodyWanted(nghttp2_session* session, std::int32_t stream, std::uint8_t* buffer,
                              std::size_t capacity, std::uint32_t* flags,
                              nghttp2_data_source* source, void* self);
  static int OnHeader(nghttp2_session* session, const nghttp2_frame* frame,
                      const std::uint8_t* name, std::size_t name_size, const std::uint8_t* value,
                      std::size_t value_size, std::uint8_t flags, void* self);
  static int OnData(nghttp2_session* session, std::uint8_t flags, std::int32_t stream,
                    const std::uint8_t* data, std::size_t size, void* self);
  static int OnClose(nghttp2_session* session, std::int32_t stream, std::uint32_t error,
                     void* self);

  std::unordered_map<std::int32_t, Exchange> open_;  // By stream.
  std::vector<std::int32_t> readable_;               // Streaming calls that have received data.
  std::vector<Exchange> closed_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_{nullptr,
                                                                        nghttp2_session_del};
};

}  // namespace quorate::peers
