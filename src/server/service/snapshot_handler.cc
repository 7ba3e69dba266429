#include "src/server/service/snapshot_handler.h"

#include <algorithm>
#include <format>
#include <string>
#include <utility>

#include "client/proto/limits.h"
#include "src/node/replica.h"
#include "src/server/auth/authorizer.h"
#include "src/server/net/connection.h"
#include "src/server/protocol/errors.h"
#include "src/server/reads/read_executor.h"
#include "src/server/rpc/reply_memory.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/clock.h"
#include "storage/files/inodes.h"
#include "storage/state/commands/feature_gate.h"

namespace quorate::server {
namespace {

static_assert(wire::kMaxSnapshotReadBytes == kSnapshotChunkBytes);

// A node that needs longer to confirm and apply all earlier writes is a poor source for a backup.
constexpr raft::Duration kMaxSnapshotCatchUp{5'000'000};

// Each snapshot flushes and reads the whole database, on the thread that also serves peers. Limited
// users therefore get one snapshot a second and half of that thread's time, after a short burst.
constexpr raft::Duration kMinSnapshotCost{1'000'000};
constexpr raft::Duration kSnapshotBurst{5'000'000};
constexpr std::size_t kMaxPendingChunks = 128;

wire::SnapshotTaken SnapshotTakenReply(const storage::Manifest& taken, const raft::Raft& core) {
  wire::SnapshotTaken out;
  out.set_id(taken.id);
  out.set_node_id(core.id());
  out.set_index(taken.mark.position.index);
  out.set_term(taken.mark.position.term);
  out.set_bytes(taken.bytes());
  out.set_files(taken.files.size());
  out.set_manifest_bytes(taken.Encode().size());
  out.set_log_first_index(core.log().start().index + 1);
  out.set_has_rows(taken.mark.configuration.feature_version >=
                   storage::FeatureGate<storage::feature::kRowBackups>());
  return out;
}

}  // namespace

void SnapshotHandler::Handle(const wire::Frame& frame, Request request) {
  wire::RequestHeader header;
  if (!ParseHeader(request, frame, header) || !deps_.requests.Admit(request, header)) return;
  if (header.behind_is_fine()) return Take(deps_.requests.Track(std::move(request)));
  Read read;
  read.need.max_age = raft::Duration(0);  // a strong read
  const bool decided = deps_.reads.Decide(read, request);
  PendingRequest& pending = deps_.reads.Track(std::move(request), read);
  if (decided) return OnRead(pending);
  pending.read.deadline =
      std::min(pending.read.deadline, pending.request.received + kMaxSnapshotCatchUp);
  deps_.reads.SubmitToReadPath(pending);
}

void SnapshotHandler::OnRead(const PendingRequest& pending) {
  if (!pending.read.refused()) return Take(pending);
  deps_.responder.Reject(
      pending.request,
      MakeError(wire::NOT_CAUGHT_UP,
                DescribeLag() +
                    ". Use another node, or accept its state without a quorum with `quorate "
                    "backup --behind-is-fine`",
                NotCaughtUp{deps_.replica.state().applied().index, deps_.replica.core().commit()}));
  deps_.requests.Release(pending.ticket);
}

std::string SnapshotHandler::DescribeLag() const {
  const raft::Index applied = deps_.replica.state().applied().index;
  std::string text = std::format(
      "node {} cannot confirm that it has all acknowledged writes: its state is at index {}",
      deps_.replica.core().id(), applied);
  const raft::Index commit = deps_.replica.core().commit();
  if (commit > applied)
    text += std::format(", {} entries behind the commit index", commit - applied);
  const auto age = deps_.replica.reads().AgeAt(applied, BootTime());
  if (!age)
    return text +
           ". Its staleness is unknown, because no leader has confirmed it since the node started";
  return text + std::format(". That state was current {} s ago", age->count() / 1'000'000);
}

bool SnapshotHandler::IsLimited(const Request& request) const {
  const auto access = deps_.authorizer.AccessFor(*request.client);
  return access != nullptr && !access->IsAdmin(request.client->user);
}

Validation<wire::Error> SnapshotHandler::ValidateTake(const Request& request) const {
  // Catching up may have changed the permissions.
  if (auto authorized = deps_.authorizer.Reauthorize(request); !authorized) return authorized;
  const auto busy = [](const char* text) {
    return std::unexpected(MakeError(wire::OVERLOADED, text));
  };
  if (deps_.replica.snapshots().taking()) {
    return busy("this node is taking another snapshot. Retry when it is done");
  }
  if (!IsLimited(request)) return {};
  // A new snapshot could displace the one that the member needs.
  if (deps_.replica.snapshots().IsSendingToPeer(BootTime())) {
    return busy("this node is sending a snapshot to a member. Retry later, or use another node");
  }
  if (paced_until_ > BootTime() + kSnapshotBurst) {
    return busy("this node has taken too many snapshots recently. Retry later");
  }
  return {};
}

void SnapshotHandler::Take(const PendingRequest& pending) {
  if (auto valid = ValidateTake(pending.request); !valid) {
    deps_.responder.Reject(pending.request, std::move(valid.error()));
    return deps_.requests.Release(pending.ticket);
  }
  const raft::Time start = BootTime();
  const auto age = deps_.replica.reads().AgeAt(deps_.replica.state().applied().index, start);
  const raft::Duration current_at = age ? WallClock() - *age : raft::Duration(0);
  const bool limited = IsLimited(pending.request);
  deps_.replica.TakeSnapshot([this, ticket = pending.ticket, start, current_at,
                              limited](const storage::Result<storage::Manifest>& taken) {
    const raft::Duration cost = std::max(kMinSnapshotCost, 2 * (BootTime() - start));
    if (limited) paced_until_ = std::max(paced_until_, start) + cost;
    OnTaken(ticket, current_at, taken);
  });
}

void SnapshotHandler::OnTaken(std::uint64_t ticket, raft::Duration current_at,
                              const storage::Result<storage::Manifest>& taken) {
  const PendingRequest* pending = deps_.requests.Find(ticket);
  if (pending == nullptr) return;  // its deadline has passed
  const Request& request = pending->request;
  if (taken) {
    wire::SnapshotTaken reply = SnapshotTakenReply(*taken, deps_.replica.core());
    reply.set_took_us(static_cast<std::uint64_t>((BootTime() - request.received).count()));
    reply.set_current_at_us(static_cast<std::uint64_t>(current_at.count()));
    deps_.responder.Send(request, deps_.responder.NewHeader(), reply);
  } else {
    const std::uint64_t free = deps_.replica.disk().usage().free_bytes;
    const bool no_space = taken.error().code == storage::ErrorCode::kNoSpace;
    const bool no_inodes = no_space && deps_.replica.disk().usage().lacks_inodes;
    const std::string cause = no_inodes ? storage::kNoInodesText : taken.error().message;
    deps_.responder.Reject(
        request,
        MakeError(no_space ? wire::DISK_FULL : wire::INTERNAL,
                  no_space && !no_inodes
                      ? std::format("node {} has too little disk space for a snapshot ({} bytes "
                                    "are free): {}. Free some space, or use another node",
                                    deps_.replica.core().id(), free, cause)
                      : "cannot take a snapshot: " + cause,
                  FreeSpace{free}));
  }
  deps_.requests.Release(ticket);
}

void SnapshotHandler::HandleRead(const wire::Frame& frame, Request request) {
  wire::SnapshotRead read;
  if (!ParseHeader(request, frame, read)) return;
  if (read.bytes() == 0 || read.bytes() > wire::kMaxSnapshotReadBytes) {
    return deps_.responder.Reject(
        request,
        MakeError(wire::TOO_LARGE,
                  std::format("a snapshot chunk must have 1 to {} bytes, but {} were requested",
                              wire::kMaxSnapshotReadBytes, read.bytes()),
                  OverLimit{read.bytes(), wire::kMaxSnapshotReadBytes}));
  }
  if (!deps_.requests.Admit(request, read.header())) return;
  if (pending_chunks_ >= kMaxPendingChunks && IsLimited(request)) {
    return deps_.responder.Reject(
        request, MakeError(wire::OVERLOADED, "too many snapshot chunks are being read. Retry later",
                           OverLimit{pending_chunks_, kMaxPendingChunks}));
  }
  // A backup starts with the manifest.
  if (!read.has_file() && request.client->connection) {
    request.client->connection->EnlargeSendBuffer();
  }
  const std::uint64_t ticket = deps_.requests.Track(std::move(request)).ticket;
  ++pending_chunks_;
  const SnapshotRequest wanted{.snapshot = read.snapshot(),
                               .file = read.has_file() ? read.file() : kManifestFile,
                               .offset = read.offset(),
                               .bytes = read.bytes()};
  if (wanted.file == wire::kSnapshotRowsFile) {
    return deps_.replica.snapshots().ReadRows(
        wanted, [this, ticket](const storage::Result<std::string>& rows) { OnRows(ticket, rows); });
  }
  deps_.replica.snapshots().Read(
      wanted, [this, ticket](const SnapshotReply& chunk) { OnChunk(ticket, chunk); });
}

void SnapshotHandler::OnChunk(std::uint64_t ticket, const SnapshotReply& chunk) {
  if (!chunk.gone) return AnswerRead(ticket, chunk.data.view());
  AnswerRead(ticket, std::unexpected(std::format(
                         "node {} no longer has snapshot {:016x}, or the snapshot has no such file",
                         deps_.replica.core().id(), chunk.snapshot)));
}

void SnapshotHandler::OnRows(std::uint64_t ticket, const storage::Result<std::string>& rows) {
  if (rows) return AnswerRead(ticket, std::string_view(*rows));
  AnswerRead(ticket, std::unexpected(std::format("node {} cannot read the snapshot: {}",
                                                 deps_.replica.core().id(), rows.error().message)));
}

void SnapshotHandler::AnswerRead(std::uint64_t ticket,
                                 const std::expected<std::string_view, std::string>& chunk) {
  --pending_chunks_;
  const PendingRequest* pending = deps_.requests.Find(ticket);
  if (pending == nullptr) return;  // its deadline has passed
  const Request& request = pending->request;
  if (!chunk) {
    deps_.responder.Reject(request,
                           MakeError(wire::SNAPSHOT_GONE, chunk.error() + ". Take a new snapshot"));
  } else if (deps_.replies.AskForRoom(request, chunk->size())) {
    deps_.responder.Send(request, deps_.responder.NewHeader(), *chunk);
  } else {
    deps_.responder.RejectForMemory(request);
  }
  deps_.requests.Release(ticket);
}

}  // namespace quorate::server
