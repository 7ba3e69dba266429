#include "src/node/snapshot/snapshot_taker.h"

#include <utility>

namespace quorate::server {

std::string DescribeSnapshotPosition(raft::Position position) {
  return "index " + std::to_string(position.index) + " of term " + std::to_string(position.term);
}

SnapshotTaker::SnapshotTaker(raft::Duration retry_delay, const Deps& deps)
    : retry_delay_(retry_delay), deps_(deps) {
  deps_.sender.OnDropped([&core = deps_.core](std::uint64_t id) { core.OnSnapshotDropped(id); });
}

void SnapshotTaker::TakeForFollowers(raft::Time now) {
  if (deps_.sender.taking() || now < not_before_ || deps_.core.state_damaged()) return;
  // Taking a snapshot flushes the database, and a flush on a full disk might stop the database.
  if (deps_.disk.full()) return;
  Take([this](const storage::Result<storage::Manifest>& manifest) {
    if (!manifest) not_before_ = deps_.host.Now() + retry_delay_;
  });
}

void SnapshotTaker::Take(SnapshotSender::Taken done) {
  deps_.sender.Take(
      deps_.applier.shared_state(), deps_.base_configuration, deps_.random(),
      [this, done = std::move(done)](const storage::Result<storage::Manifest>& manifest) {
        OnTaken(manifest, done);
      });
}

void SnapshotTaker::OnTaken(const storage::Result<storage::Manifest>& manifest,
                            const SnapshotSender::Taken& done) {
  if (manifest) {
    ++taken_;
    deps_.core.OnSnapshotKept(manifest->id, manifest->mark.position);
    deps_.reporter.Info("took a snapshot at " + DescribeSnapshotPosition(manifest->mark.position) +
                        ": " + std::to_string(manifest->bytes()) + " bytes in " +
                        std::to_string(manifest->files.size()) + " files");
    deps_.disk.ScheduleCheck(deps_.host.Now());
  } else {
    deps_.reporter.WarnOnce("cannot take a snapshot: " + manifest.error().message);
  }
  if (done) done(manifest);
  deps_.host.PumpSoon();
}

}  // namespace quorate::server
