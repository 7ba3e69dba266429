// Takes a snapshot for a backup, and serves its rows or its files in chunks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "client/common/validation.h"
#include "client/proto/frame.h"
#include "src/server/protocol/request.h"

namespace quorate::storage {
struct Manifest;
}

namespace quorate::server {

class Authorizer;
class ReadExecutor;
class Replica;
class ReplyMemory;
class RequestTracker;
class Responder;
struct PendingRequest;
struct SnapshotReply;

// For the event loop's thread. service.h describes the contract of all handlers.
class SnapshotHandler {
 public:
  struct Deps {
    Replica& replica;
    const Authorizer& authorizer;
    RequestTracker& requests;
    Responder& responder;
    ReplyMemory& replies;
    ReadExecutor& reads;
  };
  explicit SnapshotHandler(const Deps& deps) : deps_(deps) {}

  // Takes a snapshot. It follows a strong read, unless the request accepts an old state.
  void Handle(const wire::Frame& frame, Request request);
  // Continues once the read path has decided whether this node has caught up.
  void OnRead(const PendingRequest& pending);
  // Returns one chunk of an existing snapshot.
  void HandleRead(const wire::Frame& frame, Request request);

 private:
  std::string DescribeLag() const;
  // True for a user who has the backup permission, but is not an administrator.
  bool IsLimited(const Request& request) const;
  Validation<wire::Error> ValidateTake(const Request& request) const;
  void Take(const PendingRequest& pending);
  void OnTaken(std::uint64_t ticket, raft::Duration current_at,
               const storage::Result<storage::Manifest>& taken);
  void OnChunk(std::uint64_t ticket, const SnapshotReply& chunk);
  void OnRows(std::uint64_t ticket, const storage::Result<std::string>& rows);
  // The error says why the chunk is not available.
  void AnswerRead(std::uint64_t ticket, const std::expected<std::string_view, std::string>& chunk);

  const Deps deps_;
  raft::Time paced_until_{0};  // each snapshot of a limited user moves it forward by its cost
  std::size_t pending_chunks_ = 0;
};

}  // namespace quorate::server
