#include "src/server/protocol/write_runs.h"

#include <algorithm>
#include <cstddef>

#include "base/situation.h"
#include "client/proto/wire.pb.h"
#include "client/proto/write_stream.h"
#include "src/server/protocol/errors.h"

namespace quorate::server {
namespace write_runs {
namespace {

bool LeavesOutcomeUnknown(wire::Code code) {
  return code == wire::DEADLINE || code == wire::INTERNAL;
}

// The exceptions are results of the command, or last until an operator acts.
bool IsTemporary(wire::Code code) {
  return code < wire::DEADLINE && code != wire::NOT_NOW && code != wire::FUTURE_TOKEN &&
         code != wire::DIVERGED && code != wire::COMPACTED;
}

}  // namespace
}  // namespace write_runs

// The later writes repeat the error, so that their client and the metrics see the real cause.
void RunPosition::OnRejected(const wire::Error& error) const {
  if (run_ == nullptr) return;
  QUORATE_SITUATION_IF("write-follows-rejection", stopped());
  const bool unknown = write_runs::LeavesOutcomeUnknown(error.code());
  if (stopped() || !(unknown || write_runs::IsTemporary(error.code()))) return;
  run_->stopped_at = position_;
  run_->error = std::make_shared<const wire::Error>(
      unknown ? MakeError(wire::SUPERSEDED,
                          "an earlier write of this connection may have to be sent again, so this "
                          "one was not executed. Retry")
              : error);
}

// A run stays within one term, because its entries of an earlier term may yet prove superseded.
bool RunPosition::EnterLog(raft::Term term) const {
  if (stopped() || (run_->logged != 0 && run_->term != term)) return false;
  run_->term = term;
  run_->logged = std::max(run_->logged, position_);
  return true;
}

RunPosition WriteRuns::Join(std::uint16_t flags) {
  const std::size_t stream = wire::StreamOfWrite(flags);
  if (stream == 0) return {};
  if (runs_.size() < stream) runs_.resize(stream);
  std::shared_ptr<RunPosition::Run>& run = runs_[stream - 1];
  if (run == nullptr || (flags & wire::kFlagStartsRun) != 0) {
    // A client that waits for each reply starts a run with each write, which needs no allocation.
    if (run.use_count() == 1) {
      *run = {};
    } else {
      run = std::make_shared<RunPosition::Run>();
    }
  }
  RunPosition joined;
  joined.run_ = run;
  joined.position_ = ++run->arrived;
  return joined;
}

}  // namespace quorate::server
