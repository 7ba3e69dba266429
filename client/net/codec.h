// Between calls and wire messages. Commands are in commands.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "client/call/call.h"
#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "quorate/client.h"

namespace quorate::internal {

// Reuses its message objects from one call to the next; belongs to one loop.
class Codec {
 public:
  // `deadline_ms` is what the node gets, from receipt.
  void AppendRequest(std::string& out, std::uint64_t request, const Call& call,
                     std::uint32_t deadline_ms);

  // False: the frame's header is not a ReplyHeader. header() is valid until the next parse.
  bool ParseReply(const wire::Frame& frame);
  const wire::ReplyHeader& header() const { return reply_; }
  Certificate TakeCertificate() const;

  // Of the reply just parsed, what is in it; tokens, ages and rungs are the caller's. False: the
  // body is not what it should be.
  bool Take(const Call& call, const wire::Frame& frame, WriteReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, TransactionReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, OpenedSession& out) const;
  bool Take(const Call& call, const wire::Frame& frame, DeleteRangeReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, RevokeSessionsReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, GlobalReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, GetReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, MultiGetReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, ScanPage& out) const;
  bool Take(const Call& call, const wire::Frame& frame, NodeStatus& out) const;
  bool Take(const Call& call, const wire::Frame& frame, SnapshotTaken& out) const;
  bool Take(const Call& call, const wire::Frame& frame, std::string& out) const;
  bool Take(const Call& call, const wire::Frame& frame, MemberList& out) const;
  bool Take(const Call& call, const wire::Frame& frame, Leadership& out) const;
  bool Take(const Call& call, const wire::Frame& frame, WatchReply& reply) const;
  bool Take(const Call& call, const wire::Frame& frame, Access& out) const;
  // In history_codec.cc.
  bool Take(const Call& call, const wire::Frame& frame, RangeTransactionReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, HistoryReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, HistoryPage& out) const;
  bool Take(const Call& call, const wire::Frame& frame, LeaseReply& out) const;
  bool Take(const Call& call, const wire::Frame& frame, LeaseDetails& out) const;
  bool Take(const Call& call, const wire::Frame& frame, LeasePage& out) const;

 private:
  wire::RequestHeader request_;
  wire::GetRequest get_;
  wire::ReplyHeader reply_;
};

template <typename Message>
bool ParseBody(const wire::Frame& frame, Message& out) {
  return out.ParseFromArray(frame.body.data(), static_cast<int>(frame.body.size()));
}

NodeView ToView(const wire::Explanation& from);

// The class of a refused attempt follows from its code and from whether it could have changed
// anything.
Error ToError(const wire::Error& error, bool is_write);

}  // namespace quorate::internal
