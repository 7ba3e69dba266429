// Replays this node's log into the next generation of its database, until that has caught up with
// the current one.
#pragma once

#include <functional>
#include <memory>

#include "base/file_system.h"
#include "src/node/apply/applier.h"
#include "src/node/data_dir/data_dir.h"
#include "src/node/host/host.h"
#include "storage/log/log.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Each round replays what the applier has applied during the previous one. The applier pauses only
// for the last round. A crash abandons the work. Event loop only.
class Rebuilder {
 public:
  struct Deps {
    Host& host;
    storage::Log& log;
    storage::FileSystem& files;
    const storage::DataDir& directory;
    const Applier& applier;
  };
  // Receives the position of the new database, which is durable and closed.
  using Done = std::function<void(const storage::Result<raft::Position>&)>;

  Rebuilder(storage::OpenStateMachine open, const Deps& deps, Done done);

  // `base` is the position of the snapshot in the next generation. At index 0, none is needed.
  void Start(raft::Position base);
  // Starts the next step, if one is due. Call it in each iteration.
  void Continue();

  bool active() const { return work_ != nullptr; }
  bool pauses_applier() const { return active() && last_round_; }
  // True if a shutdown must wait.
  bool busy() const { return busy_; }
  // The log could not be read up to this index, so a base must not be older.
  raft::Index unreadable_through() const { return unreadable_through_; }

 private:
  // The worker owns it while busy().
  struct Work {
    std::unique_ptr<storage::StateMachine> state;  // null once the work has ended
    raft::Position position;
    storage::Status status;
    bool log_failed = false;
  };

  void RunStep(std::function<storage::Status(Work&)> step);
  void OnStepDone();
  // These run on the worker.
  storage::Status Open(Work& work) const;
  storage::Status Replay(Work& work, raft::Index last) const;
  static storage::Status Close(Work& work);

  const storage::OpenStateMachine open_;
  const Deps deps_;
  const Done done_;
  std::shared_ptr<Work> work_;
  raft::Index round_end_ = 0;
  raft::Index round_entries_ = 0;
  raft::Index unreadable_through_ = 0;
  bool last_round_ = false;
  bool busy_ = false;
};

}  // namespace quorate::server
