#include <algorithm>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "src/node/host/host.h"
#include "src/node/snapshot/snapshot_transfer.h"

namespace quorate::server {
namespace {

using storage::ErrorCode;
using storage::Manifest;

// The newest snapshot, and one that is still being fetched.
constexpr std::size_t kMaxKept = 2;
// As slowly as a busy disk reads a snapshot that is being checked, in bytes per second.
constexpr std::uint64_t kCheckRate = 32 << 20;

// Who is stuck begins again with the manifest, or asks for the same few pieces for ever.
bool IsNew(std::deque<SnapshotRequest>& asked, const SnapshotRequest& request) {
  const bool known =
      request.file == kManifestFile ||
      std::any_of(asked.begin(), asked.end(), [&request](const SnapshotRequest& before) {
        return before.snapshot == request.snapshot && before.file == request.file &&
               before.offset == request.offset;
      });
  if (known) return false;
  asked.push_back(request);
  if (asked.size() > kMaxSnapshotWindow) asked.pop_front();
  return true;
}

}  // namespace

SnapshotSender::SnapshotSender(const SnapshotOptions& options, Host& host,
                               storage::FileSystem& files, const storage::DataDir& directory)
    : options_(options),
      host_(host),
      store_(std::make_shared<storage::SnapshotStore>(files, directory.snapshots_path(),
                                                      directory.identity().cluster_id)) {}

void SnapshotSender::RunOnLane(std::function<void()> work, std::function<void()> done) {
  ++jobs_;
  host_.Run(WorkerQueue::kSnapshot, std::move(work), [this, done = std::move(done)] {
    --jobs_;
    if (done) done();
  });
}

void SnapshotSender::Take(std::shared_ptr<storage::StateMachine> state,
                          const raft::Configuration& unless_recorded, std::uint64_t id,
                          Taken done) {
  if (std::exchange(taking_, true)) {
    return done(storage::Fail(ErrorCode::kExists,
                              "another snapshot is being taken; try again when it is done"));
  }
  taking_from_ = state->applied().index;
  MakeRoomForAnother();
  struct Job {
    storage::Result<Manifest> manifest;
    Bytes encoded;
  };
  auto job = std::make_shared<Job>();
  RunOnLane(
      [store = store_, state = std::move(state), unless_recorded, id, job] {
        job->manifest = store->Take(*state, unless_recorded, id);
        if (job->manifest) job->encoded = Bytes::Copy(job->manifest->Encode());
      },
      [this, job, done = std::move(done)] {
        taking_ = false;
        const raft::Time now = host_.Now();
        if (job->manifest) kept_.push_back({*job->manifest, job->encoded, now, now});
        done(job->manifest);
      });
}

// Of those kept, the one goes that was asked for longest ago: the other may be on its way to
// somebody.
void SnapshotSender::MakeRoomForAnother() {
  while (kept_.size() >= kMaxKept) {
    const auto idlest =
        std::min_element(kept_.begin(), kept_.end(),
                         [](const Kept& a, const Kept& b) { return a.last_asked < b.last_asked; });
    Drop(idlest->manifest.id);
  }
}

bool SnapshotSender::OnRequest(raft::NodeId from, const SnapshotRequest& request) {
  Peer& peer = peers_[from];
  bool moved = false;
  // Also of a request that is dropped: it is being fetched.
  if (const auto kept = Find(request.snapshot); kept != kept_.end()) {
    kept->last_asked = host_.Now();
    kept->fetched = true;
    moved = IsNew(peer.asked, request);
    if (moved) kept->last_moved = host_.Now();
  }
  if (peer.queued >= kMaxSnapshotWindow) return false;  // the receiver asks again
  ++peer.queued;
  Read(request, [this, from](const SnapshotReply& reply) {
    --peers_[from].queued;
    host_.SendSnapshot(from, reply);
  });
  return moved;
}

void SnapshotSender::Read(const SnapshotRequest& request,
                          std::function<void(const SnapshotReply&)> done) {
  auto reply = std::make_shared<SnapshotReply>();
  reply->snapshot = request.snapshot;
  reply->file = request.file;
  reply->offset = request.offset;
  reply->window = kMaxSnapshotWindow;
  const auto kept = Find(request.snapshot);
  const bool of_manifest = request.file == kManifestFile;
  if (kept == kept_.end() || (!of_manifest && request.file >= kept->manifest.files.size())) {
    reply->gone = true;
    return done(*reply);
  }
  kept->last_asked = host_.Now();
  reply->total = of_manifest ? kept->encoded.size() : kept->manifest.files[request.file].bytes;
  const std::uint64_t offset = std::min(request.offset, reply->total);
  const auto bytes = static_cast<std::size_t>(
      std::min({request.bytes, std::uint64_t{kSnapshotChunkBytes}, reply->total - offset}));
  if (of_manifest) {
    reply->data = Bytes::Copy(kept->encoded.view().substr(offset, bytes));
    return done(*reply);
  }
  RunOnLane(
      [store = store_, reply, offset, bytes] {
        const auto read = store->Read(reply->snapshot, reply->file, offset, bytes);
        reply->gone = !read || read->size() != bytes;
        if (!reply->gone) reply->data = Bytes::Copy(*read);
      },
      [this, reply, done = std::move(done)] {
        // What cannot be read is of use to nobody: the next one to need it gets a new one.
        if (reply->gone) Drop(reply->snapshot);
        done(*reply);
      });
}

// A failure drops nothing, because the client may have caused it while a peer needs the snapshot.
void SnapshotSender::ReadRows(const SnapshotRequest& request,
                              std::function<void(const storage::Result<std::string>&)> done) {
  if (const auto kept = Find(request.snapshot); kept != kept_.end()) {
    kept->last_asked = host_.Now();
    ++kept->row_reads;
  }
  auto rows = std::make_shared<storage::Result<std::string>>();
  RunOnLane(
      [store = store_, request, rows] {
        *rows = store->ReadRows(request.snapshot, request.offset, request.bytes);
      },
      [this, id = request.snapshot, rows, done = std::move(done)] {
        if (const auto kept = Find(id); kept != kept_.end() && kept->row_reads > 0) {
          kept->last_asked = host_.Now();
          --kept->row_reads;
        }
        done(*rows);
      });
}

bool SnapshotSender::IsSendingToPeer(raft::Time now) const {
  return std::any_of(kept_.begin(), kept_.end(), [&](const Kept& kept) {
    return kept.fetched && now < kept.last_moved + options_.give_up;
  });
}

raft::Time SnapshotSender::NextDeadline() const {
  raft::Time next = raft::Time::max();
  for (const Kept& kept : kept_) next = std::min(next, Expiry(kept));
  return next;
}

void SnapshotSender::Tick(raft::Time now) {
  std::vector<std::uint64_t> expired;
  for (Kept& kept : kept_) {
    if (kept.row_reads > 0) kept.last_asked = now;  // a read may have to skip much garbage
    if (Expiry(kept) <= now) expired.push_back(kept.manifest.id);
  }
  for (const std::uint64_t id : expired) Drop(id);
}

// A replaced one is only there for those who are in the middle of it.
raft::Time SnapshotSender::Expiry(const Kept& kept) const {
  const bool newest = &kept == &kept_.back();
  return kept.last_asked + (newest ? options_.keep : std::min(options_.give_up, options_.keep)) +
         (kept.fetched ? TimeToCheck(kept) : raft::Duration(0));
}

// Who has all of it is silent until it is checked and installed.
raft::Duration SnapshotSender::TimeToCheck(const Kept& kept) const {
  return TimeFor(kept.manifest.bytes(), kCheckRate);
}

raft::Index SnapshotSender::NeedsLogFrom(raft::Time now) const {
  raft::Index from = taking_ ? taking_from_ : kNoIndex;
  for (const Kept& kept : kept_) {
    if (now > kept.last_moved + options_.keep + TimeToCheck(kept)) continue;
    from = std::min(from, kept.manifest.mark.position.index);
  }
  return from;
}

std::vector<SnapshotSender::Kept>::iterator SnapshotSender::Find(std::uint64_t id) {
  return std::find_if(kept_.begin(), kept_.end(),
                      [id](const Kept& kept) { return kept.manifest.id == id; });
}

void SnapshotSender::Drop(std::uint64_t id) {
  const auto kept = Find(id);
  if (kept == kept_.end()) return;
  kept_.erase(kept);
  // What a failure leaves is removed at the next start at the latest.
  RunOnLane([store = store_, id] { (void)store->Drop(id); }, nullptr);
  if (dropped_) dropped_(id);
}

std::uint64_t SnapshotSender::kept_bytes() const {
  std::uint64_t sum = 0;
  for (const Kept& kept : kept_) sum += kept.manifest.bytes();
  return sum;
}

}  // namespace quorate::server
