// Executes reads, from the freshness check to the reply. Data in memory is read on the event loop,
// and other data on the read worker. A Lookup defines the data: one key, several keys, a page of a
// scan, the changes for a watch, a key's versions or leases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/key_set.h"
#include "base/result.h"
#include "raft/types.h"
#include "src/memory/account.h"
#include "src/server/reads/read_scheduler.h"
#include "src/server/rpc/request_tracker.h"

namespace quorate::storage {
class StateMachine;
struct AccessPolicy;
}  // namespace quorate::storage
namespace quorate::wire {
class Error;
class Freshness;
class ReplyHeader;
}  // namespace quorate::wire

namespace quorate::server {

class Responder;
class Authorizer;
class BlockerLog;
class Loop;
class ReadExecutor;
class Replica;
class ReplyMemory;
struct Metrics;

// A lookup may run more than once: if the disk was so slow that the result exceeds the request's
// staleness bound, or if the result exceeds the memory that was reserved for it. The methods run on
// the event loop's thread unless they say otherwise.
class Lookup {
 public:
  Lookup() = default;
  Lookup(Lookup&&) noexcept = default;
  virtual ~Lookup() = default;
  // Copies the data that points into the request's frame. It is called when the request has to
  // wait, and so outlives the frame.
  virtual void CopyFromFrame() {}
  // Whether the user may read all keys of this lookup.
  virtual bool IsAllowed(const storage::AccessPolicy& access, const std::string& user) const = 0;
  // The key of a single-key lookup, and otherwise empty.
  virtual std::string_view SingleKey() const { return {}; }
  // All keys on which the reply depends, for a strong-local read. Empty if it may not visit them.
  virtual std::vector<KeySet::Span> Spans() const { return {}; }
  // The estimated cost of ReadDisk(), in units of single-key lookups. It limits the jobs on the
  // worker, and decides how much memory is reserved. The user pays for `work` instead.
  virtual std::size_t DiskCost() const { return 1; }
  // An urgent job bypasses the ReadScheduler and its worker. The handler must limit their number.
  virtual bool IsUrgent() const { return false; }
  // Returns false if the lookup needs the disk.
  virtual bool ReadMemory(const storage::StateMachine& state) = 0;
  // A lookup may need one of a few places of its connection. It asks after its confirmation, and
  // waits in line until it gets one. With kNever, it has rejected the request.
  enum class Place : std::uint8_t { kTaken, kLater, kNever };
  virtual bool NeedsPlace() const { return false; }
  virtual Place TakePlace(const Request& /*request*/, Responder& /*responder*/) {
    return Place::kTaken;
  }
  // The read worker calls these three. ReadDisk() does a bounded amount of work.
  virtual void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) = 0;
  virtual std::size_t ResultBytes() const = 0;  // the memory of what it has read
  virtual void DropResult() = 0;                // frees that memory
  // Replies to the request. It is called after ReadMemory() or ReadDisk(), if `status` is OK.
  virtual void Reply(const Request& request, const Read& read, ReadExecutor& reads) = 0;

  storage::Status status;
  raft::Time read_at{0};    // the state was read after this moment
  raft::Position at;        // the exact position of the state that was read
  ReadWork work;            // ReadMemory() and ReadDisk() add what they visit
  bool unfinished = false;  // ReadDisk() must be called again, and continues with the same state
  storage::Locality locality = storage::Locality::kLocal;  // as far as the records have shown

 protected:
  // The memory of a Protobuf message for one record, besides its key and values.
  static constexpr std::size_t kMessageBytesPerRecord = 256;

 private:
  friend class ReadExecutor;

  void RunJob(const std::shared_ptr<const storage::StateMachine>& state, std::size_t reserved);
  void DropForMemory();

  memory::Charge memory_;
  std::size_t result_bytes_ = 0;  // the most of any job
  raft::Duration job_took_{0};    // for which the latest job occupied the worker
  bool dropped_ = false;          // the last result had no room
};

// For the event loop's thread. The dependencies must outlive it.
class ReadExecutor {
 public:
  struct Deps {
    Loop& loop;
    Replica& replica;
    Metrics& metrics;
    Authorizer& authorizer;
    RequestTracker& requests;
    Responder& responder;
    ReplyMemory& replies;
    BlockerLog& blockers;
  };
  explicit ReadExecutor(const Deps& deps) : deps_(deps) {}

  // Parses the freshness requirements into `need`. If they are invalid, rejects the request and
  // returns false.
  bool Parse(Request& request, const wire::Freshness& freshness, ReadNeed& need);
  // Executes an admitted read, and replies now or later.
  template <typename AnyLookup>
  void Start(Request request, const ReadNeed& need, AnyLookup lookup) {
    if (!AuthorizeKeys(request, lookup)) return;
    Read read;
    read.need = need;
    if (request.level == Level::kStrongLocal) TryLocalRead(read, request, lookup);
    const bool decided = Decide(read, request);
    if (decided && TryReplyFromMemory(request, read, lookup)) return;
    PendingRequest& pending = Track(std::move(request), read);
    pending.lookup = std::make_shared<AnyLookup>(std::move(lookup));
    pending.lookup->CopyFromFrame();
    decided ? ReadDisk(pending) : SubmitToReadPath(pending);
  }
  // Like Start(), for a read that is already granted and needs the disk.
  void StartOnDisk(Request request, const Read& read, std::shared_ptr<Lookup> lookup);

  // Tries to decide the read immediately. If it returns false, call Track() and then
  // SubmitToReadPath().
  bool Decide(Read& read, const Request& request);
  PendingRequest& Track(Request request, const Read& read);
  // Passes the read to the replica's read path, which enforces the deadline until OnRead().
  void SubmitToReadPath(PendingRequest& pending);
  // Continues a read that the read path has decided.
  void OnRead(PendingRequest& pending);
  void RejectExpired(PendingRequest& pending);

  // Returns a reply header with the freshness certificate. Lookups call it from Reply().
  wire::ReplyHeader& NewCertifiedHeader(const Request& request, const Read& read,
                                        const Lookup& lookup);
  // Rejects a read because of what its lookup has found.
  void Reject(const Request& request, wire::Error error);
  // Returns the TTL in microseconds of a key that expires at `deadline_us`. An overdue key that
  // still exists gets the minimum TTL.
  std::uint64_t RemainingTtl(std::uint64_t deadline_us) const;
  Responder& responder() { return deps_.responder; }

  // Assigns free places, and prefetches the records of the reads that began to wait in this pass of
  // the event loop.
  void OnPass();
  // Call it once a second.
  void Sweep();
  // While it is set, Parse() rejects with it the reads that need more than the local state.
  void SetStallError(std::optional<wire::Error> error) { stall_error_ = std::move(error); }

 private:
  void TryLocalRead(Read& read, const Request& request, const Lookup& lookup);
  void RepeatAsStrongRead(PendingRequest& pending);
  bool TryReplyFromMemory(const Request& request, const Read& read, Lookup& lookup);
  // Returns false if it has denied the request.
  bool AuthorizeKeys(const Request& request, const Lookup& lookup);
  void Reply(const Request& request, const Read& read, Lookup& lookup);
  void ChargeQuota(const Client& client, std::size_t paid, Lookup& lookup);
  void ReadDisk(PendingRequest& pending);
  void AssignPlaces(const Client* client);
  void StartWaitingJobs();
  void StartJob(PendingRequest& pending);
  bool ReserveDroppedResult(PendingRequest& pending);
  void ReserveForJob(PendingRequest& pending);
  void OnReadDisk(std::uint64_t ticket, Lookup& lookup);
  void Reject(const Request& request, const Read& read);
  void RejectUnreadable(const Request& request, const storage::Error& error);

  const Deps deps_;
  ReadScheduler scheduler_;
  std::optional<wire::Error> stall_error_;
  std::map<const Client*, std::deque<std::uint64_t>> awaiting_place_;  // tickets
  std::uint64_t pass_ = 0;                    // of the event loop, at the last read from memory
  std::uint64_t bytes_in_pass_ = 0;           // read from memory during `pass_`
  std::vector<std::uint64_t> to_prefetch_;    // tickets
  std::optional<raft::Time> last_confirmed_;  // when a quorum last confirmed this leader
};

}  // namespace quorate::server
