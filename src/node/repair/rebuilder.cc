#include "src/node/repair/rebuilder.h"

#include <cstddef>
#include <limits>
#include <span>
#include <utility>

#include "base/progress.h"
#include "storage/files/files.h"

namespace quorate::server {
namespace {

// The worker also flushes the database and serves snapshots, so each step is short.
constexpr std::size_t kReplayBytesPerStep = 1 << 20;

}  // namespace

Rebuilder::Rebuilder(storage::OpenStateMachine open, const Deps& deps, Done done)
    : open_(std::move(open)), deps_(deps), done_(std::move(done)) {}

void Rebuilder::Start(raft::Position base) {
  work_ = std::make_shared<Work>();
  work_->position = base;
  round_end_ = base.index;
  round_entries_ = std::numeric_limits<raft::Index>::max();
  last_round_ = false;
  RunStep([this](Work& work) { return Open(work); });
}

void Rebuilder::Continue() {
  if (!active() || busy_) return;
  const raft::Index reached = work_->position.index;
  if (reached >= round_end_) {
    round_end_ = deps_.applier.state().applied().index;
    const raft::Index entries = Minus(round_end_, reached);
    // Further rounds shorten the pause only while each is much shorter than the previous one.
    if (entries == 0 || entries > round_entries_ / 2) last_round_ = true;
    round_entries_ = entries;
  }
  if (reached < round_end_) {
    RunStep([this, last = round_end_](Work& work) { return Replay(work, last); });
  } else if (!deps_.applier.busy()) {
    RunStep(Close);
  }
}

void Rebuilder::RunStep(std::function<storage::Status(Work&)> step) {
  busy_ = true;
  deps_.host.Run(
      WorkerQueue::kSnapshot,
      [work = work_, step = std::move(step)] {
        work->status = step(*work);
        if (!work->status) work->state.reset();
      },
      [this] { OnStepDone(); });
}

void Rebuilder::OnStepDone() {
  busy_ = false;
  deps_.host.PumpSoon();
  if (work_->state != nullptr) return;
  const std::shared_ptr<Work> work = std::exchange(work_, nullptr);
  if (work->log_failed) unreadable_through_ = round_end_;
  work->status ? done_(work->position) : done_(storage::Forward(work->status));
}

storage::Status Rebuilder::Open(Work& work) const {
  const std::string path = deps_.directory.next_database_path();
  // The files are about to change, so a later start must not take them for a fetched snapshot.
  QUORATE_RETURN_IF_ERROR(
      storage::RemoveIfExists(deps_.files, deps_.directory.incoming_manifest_path()));
  if (work.position.index == 0) QUORATE_RETURN_IF_ERROR(storage::RemoveTree(deps_.files, path));
  auto opened = open_(path);
  if (!opened) return storage::Forward(opened);
  work.state = std::move(*opened);
  if (work.state->applied() == work.position) return {};
  return storage::Fail(storage::ErrorCode::kCorrupt,
                       "the snapshot's state is not at the position in its manifest");
}

storage::Status Rebuilder::Replay(Work& work, raft::Index last) const {
  const auto read = [&] {
    return deps_.log.Read(work.position.index + 1, last, kReplayBytesPerStep);
  };
  auto entries = read();
  if (!entries) entries = read();  // An error that does not recur must not rule out the log.
  work.log_failed = !entries;
  if (!entries) return storage::Fail(storage::ErrorCode::kCorrupt, entries.error().message);
  for (std::span<const raft::Entry> rest = *entries; !rest.empty();) {
    const auto results = work.state->Apply(rest);
    if (!results) return storage::Forward(results);
    rest = rest.subspan(results->size());
    NoteProgress();
  }
  work.position = work.state->applied();
  return {};
}

storage::Status Rebuilder::Close(Work& work) {
  return std::exchange(work.state, nullptr)->Flush();
}

}  // namespace quorate::server
