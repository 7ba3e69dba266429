// Moving a snapshot from one node to another: the receiver asks for pieces, the sender answers.
// Both survive lost, late and repeated messages, and do their disk work on WorkerQueue::kSnapshot.
//
// This folder takes, transfers and installs snapshots. Read in this order:
//   snapshot.h             their files, on the sending and on the receiving side
//   row_stream.h           their rows, for backups
//   snapshot_transfer.h    this file: snapshot_sender.cc and snapshot_receiver.cc
//   snapshot_taker.h       when a snapshot is taken
//   snapshot_installer.h   replaces the database with a fetched snapshot
//   snapshot_conflict.h    detects a snapshot that contradicts the log
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/transfer_window.h"
#include "raft/types.h"
#include "src/node/data_dir/data_dir.h"
#include "src/node/host/host.h"
#include "src/node/host/snapshot_messages.h"
#include "src/node/snapshot/snapshot.h"

namespace quorate::server {

inline constexpr raft::Index kNoIndex = UINT64_MAX;

// At `rate` bytes per second.
inline raft::Duration TimeFor(std::uint64_t bytes, std::uint64_t rate) {
  return raft::Duration(
      static_cast<std::int64_t>(bytes * 1'000'000 / std::max<std::uint64_t>(rate, 1)));
}

struct SnapshotOptions {
  // How fast a snapshot is fetched, in bytes per second: others use the same disks and cores.
  std::uint64_t rate = 32 << 20;
  // Pieces asked for and not yet arrived. A long round trip raises this up to `max_window`.
  std::size_t window = 4;
  std::size_t max_window = kMaxSnapshotWindow;
  // A piece that has not arrived is asked for again after this, or later where the ones before took
  // long. Pieces are as small as it takes to arrive sooner.
  raft::Duration retry{1'000'000};
  // No piece for so long: the source is given up, and the next offer taken.
  raft::Duration give_up{10'000'000};
  // Room that a fetched snapshot leaves: the log begins a new segment behind it.
  std::uint64_t leave_free_bytes = 0;
  // A snapshot that nobody has asked for so long is dropped.
  raft::Duration keep{60'000'000};
};

// The side that keeps a snapshot. For the loop's thread.
class SnapshotSender {
 public:
  // What must be done now and then has a deadline; Tick() at or after it.
  SnapshotSender(const SnapshotOptions& options, Host& host, storage::FileSystem& files,
                 const storage::DataDir& directory);
  SnapshotSender(const SnapshotSender&) = delete;
  SnapshotSender& operator=(const SnapshotSender&) = delete;

  // Takes one; `done` gets it, or why not: kExists while another is being taken (`done` is called
  // at once then), kNoSpace and what else the disk may say. It is kept until nobody has asked for
  // it for options.keep, and where a peer has, until that one may have checked it. One that was
  // replaced stays while it is being fetched; there are never more than two on the disk. `state`
  // may be replaced meanwhile: it is shared.
  using Taken = std::function<void(const storage::Result<storage::Manifest>&)>;
  void Take(std::shared_ptr<storage::StateMachine> state,
            const raft::Configuration& unless_recorded, std::uint64_t id, Taken done);
  bool taking() const { return taking_; }
  // True if a peer has made progress with a snapshot within options.give_up.
  bool IsSendingToPeer(raft::Time now) const;

  // Bounded work: requests beyond kMaxSnapshotWindow per peer are dropped, and asked again.
  // Returns true if the peer asks for a part of a file that it has not asked for before.
  bool OnRequest(raft::NodeId from, const SnapshotRequest& request);
  // The same for a reader on this node (a client's backup), who bounds what waits; `done` is called
  // once, maybe before this returns, and with `gone` if the snapshot is not kept.
  void Read(const SnapshotRequest& request, std::function<void(const SnapshotReply&)> done);
  // Reads from the snapshot's rows, whatever file the request names. `done` is called once, later.
  void ReadRows(const SnapshotRequest& request,
                std::function<void(const storage::Result<std::string>&)> done);
  // Called when a kept snapshot has been dropped, so that it is no longer offered: it is not asked
  // for any more, had to make room, or cannot be read.
  void OnDropped(std::function<void(std::uint64_t id)> dropped) { dropped_ = std::move(dropped); }

  // The index behind which whoever installs a snapshot from here needs the log: of one that is
  // being taken, or that a peer gets on with. kNoIndex: there is none. A peer that has asked for
  // nothing new for options.keep, and the time that checking takes, does not count.
  raft::Index NeedsLogFrom(raft::Time now) const;

  raft::Time NextDeadline() const;
  void Tick(raft::Time now);

  std::uint64_t kept_bytes() const;
  bool busy() const { return jobs_ > 0; }  // work on the lane: the process must not end before it has

 private:
  struct Kept {
    storage::Manifest manifest;
    Bytes encoded;
    raft::Time last_asked{0};
    raft::Time last_moved{0};  // taken, or a peer got on with it
    bool fetched = false;      // by a peer, maybe in part
    std::size_t row_reads = 0;  // in progress
  };
  struct Peer {
    std::size_t queued = 0;
    std::deque<SnapshotRequest> asked;  // the last few pieces, each once
  };

  void RunOnLane(std::function<void()> work, std::function<void()> done);
  std::vector<Kept>::iterator Find(std::uint64_t id);
  raft::Time Expiry(const Kept& kept) const;
  raft::Duration TimeToCheck(const Kept& kept) const;
  void MakeRoomForAnother();
  void Drop(std::uint64_t id);

  const SnapshotOptions options_;
  Host& host_;
  const std::shared_ptr<storage::SnapshotStore> store_;  // for the lane alone
  std::function<void(std::uint64_t)> dropped_;
  std::vector<Kept> kept_;  // oldest first
  std::map<raft::NodeId, Peer> peers_;
  std::size_t jobs_ = 0;
  bool taking_ = false;
  raft::Index taking_from_ = 0;  // or later
};

// Progress of the snapshot on its way in, for people.
struct SnapshotProgress {
  raft::NodeId from = raft::kNoNode;
  std::uint64_t snapshot = 0;
  raft::Position position;
  std::uint64_t received = 0;
  std::uint64_t total = 0;
  std::uint64_t rate = 0;  // bytes per second, lately
  bool verifying = false;  // all bytes are here, and are being synced and checked
};

// The side that fetches one. For the loop's thread.
class SnapshotReceiver {
 public:
  // `ready`: a snapshot is whole, durable and checked in directory.next_database_path(), but for
  // that directory's own name, which DataDir::SwitchDatabase() makes durable. Nothing more is
  // fetched until Finished().
  using ReadyCallback = std::function<void(const storage::Manifest&)>;
  // `problem`: for an operator, one line: why a snapshot cannot be fetched. Once, not for each
  // offer. A disk that fails is Host::Fatal(); a full one is tried again with offers of a second
  // later.
  SnapshotReceiver(const SnapshotOptions& options, Host& host, storage::FileSystem& files,
                   storage::DataDir& directory, ReadyCallback ready,
                   std::function<void(const std::string&)> problem);
  SnapshotReceiver(const SnapshotReceiver&) = delete;
  SnapshotReceiver& operator=(const SnapshotReceiver&) = delete;

  // The leader says that `from` keeps this one. Ignored while another is being fetched and moves
  // on, and if this very one was refused: of another cluster, of a newer format, damaged. Goes on
  // with what an earlier attempt, or an earlier life of the process, has fetched.
  void OnOffer(raft::NodeId from, std::uint64_t snapshot, raft::Position position);
  void OnReply(raft::NodeId from, const SnapshotReply& reply);
  // What has been fetched is installed, or is of no use any more: forget it, and its files.
  // `useless`: it could not be installed, and is not fetched again.
  void Finished(bool useless);

  raft::Time NextDeadline() const;
  void Tick(raft::Time now);
  std::optional<SnapshotProgress> progress() const;
  // True if the last attempt found no room for its snapshot.
  bool lacks_space() const { return lacks_space_; }
  // The free space that this attempt needed.
  std::uint64_t needed_bytes() const { return needed_bytes_; }
  // The free space when that attempt failed. It can exceed the need, because it ignores quotas.
  std::uint64_t free_at_failure() const { return free_at_failure_; }
  void ForgetLackOfSpace() { lacks_space_ = false; }
  bool busy() const { return jobs_ > 0; }

 private:
  enum class State {
    kIdle,
    kManifest,   // asking for the manifest
    kFetching,   // asking for files; beside it, at most one job on the lane
    kVerifying,  // on the lane
    kReady,      // until Finished()
  };

  // Asked for, or to be asked for. In the order in which they are written.
  struct Piece {
    SnapshotRequest request;
    std::optional<raft::Time> asked_at{};  // at first
    raft::Time last_asked{0};
    std::optional<Bytes> data{};
  };

  // One turn on the lane: writes what has arrived, then says what is to be asked for next.
  struct Turn {
    std::vector<Piece> writes;
    std::size_t more = 0;  // pieces to hand out
    storage::Status status;
    std::vector<storage::Chunk> chunks;
    std::uint64_t received = 0;
    bool complete = false;
  };
  using Incoming = std::shared_ptr<std::optional<storage::IncomingSnapshot>>;  // for the lane alone

  void RunOnLane(std::function<void()> work, std::function<void()> done);
  bool Expected(raft::NodeId from, const SnapshotReply& reply) const;
  void OnManifestPiece(const SnapshotReply& reply, raft::Duration took);
  void OpenIncoming();
  void StartTurn();
  void OnTurn(const Turn& turn);
  void Verify();
  void OnVerified(const storage::Status& status);
  void AskForManifest(std::uint64_t offset);
  void AskWhatIsDue(raft::Time now);
  raft::Time DueAt(std::size_t number) const;
  void StartWindow(std::uint64_t senders_window, raft::Duration took);
  void FitTo(std::size_t bytes, raft::Duration took);
  bool Failed(const storage::Status& status);
  void Refuse(const std::string& why);
  void Abandon(const std::string& why);
  void Report(const std::string& what);
  void RemoveFiles();
  void MeasureRate(raft::Time now, std::uint64_t bytes);

  const SnapshotOptions options_;
  Host& host_;
  storage::FileSystem& files_;
  storage::DataDir& directory_;
  const ReadyCallback ready_;
  const std::function<void(const std::string&)> problem_;
  // At the allowed rate a piece must not take so long that it looks lost.
  const std::size_t most_piece_bytes_;

  std::size_t piece_bytes_ = 0;  // of the next ones: fewer where they are slow to come
  raft::Duration patience_{0};   // while nothing comes
  TransferWindow window_;
  raft::Time lost_before_{0};  // requests that were last sent earlier count as lost
  State state_ = State::kIdle;
  std::uint64_t attempt_ = 0;  // what jobs of older ones find is of no interest
  std::size_t jobs_ = 0;
  bool turn_running_ = false;
  raft::NodeId from_ = raft::kNoNode;
  std::uint64_t snapshot_ = 0;
  raft::Position position_;
  std::string manifest_text_;
  std::uint64_t manifest_total_ = 0;
  storage::Manifest manifest_;
  Incoming incoming_;
  std::deque<Piece> pieces_;  // together with those being written at most the window
  std::uint64_t received_ = 0;
  std::uint64_t needed_bytes_ = 0;
  std::uint64_t free_at_failure_ = 0;
  bool handed_out_all_ = false;
  bool lacks_space_ = false;
  int damaged_ = 0;  // times that this snapshot has arrived so

  raft::Time last_progress_{0};
  raft::Time paid_until_{0};  // what has been asked for is within the rate until then
  raft::Time not_before_{0};
  std::uint64_t refused_ = 0;  // the snapshot that was refused last
  std::string reported_;
  raft::Time measured_from_{0};
  std::uint64_t measured_bytes_ = 0;
  std::uint64_t rate_ = 0;
};

}  // namespace quorate::server
