#include "src/server/reads/direct_reads.h"

#include <cstddef>
#include <utility>

#include "src/server/reads/direct_reader.h"

namespace quorate::server {
namespace {

// With fewer reads, a channel waits for the event loop's next pass.
constexpr std::size_t kReadsPerWake = 256;
// About 1 MiB. Further reads take the native path, so that none goes unrecorded.
constexpr std::size_t kMaxUncollectedReads = 4'096;

}  // namespace

std::unique_ptr<gateway::NodeReader> DirectReads::NewReader() {
  auto channel = std::make_shared<Channel>(*this);
  const MutexLock lock(mutex_);
  channel->SetState(state_);
  channels_.push_back(channel);
  return NewDirectReader(std::move(channel));
}

void DirectReads::SetCondition(const NodeCondition& condition) {
  const MutexLock lock(mutex_);
  condition_ = condition;
  ++version_;
}

void DirectReads::SetState(const State& state) {
  const MutexLock lock(mutex_);
  state_ = state;
  for (const auto& channel : channels_) channel->SetState(state);
}

void DirectReads::Collect(const std::function<void(const DirectRead&)>& record) {
  if (!has_reads_ || !has_reads_.exchange(false)) return;
  std::vector<std::shared_ptr<Channel>> channels;
  {
    const MutexLock lock(mutex_);
    channels = channels_;
  }
  for (const auto& channel : channels) {
    channel->Take(collected_);
    for (const DirectRead& read : collected_) record(read);
    collected_.clear();
  }
}

DirectReads::State DirectReads::Channel::state() {
  const MutexLock lock(mutex_);
  return reads_.size() < kMaxUncollectedReads ? state_ : nullptr;
}

bool DirectReads::Channel::Refresh(NodeCondition& condition) {
  if (version_ == owner_.version_) return false;
  const MutexLock lock(owner_.mutex_);
  version_ = owner_.version_;
  condition = owner_.condition_;
  return true;
}

void DirectReads::Channel::Add(const DirectRead& read, std::shared_ptr<const HistoryView> view) {
  std::size_t count = 0;
  {
    const MutexLock lock(mutex_);
    reads_.push_back(read);
    count = reads_.size();
    if (view != nullptr) view_.swap(view);
  }
  if (count == 1) owner_.has_reads_ = true;
  if (count == kReadsPerWake) owner_.wake_();
}

void DirectReads::Channel::SetState(const State& state) {
  State own = state != nullptr ? State(std::make_shared<State>(state), state.get()) : nullptr;
  const MutexLock lock(mutex_);
  state_.swap(own);
}

void DirectReads::Channel::Take(std::vector<DirectRead>& reads) {
  std::shared_ptr<const HistoryView> view;  // closed after the lock is released
  const MutexLock lock(mutex_);
  reads_.swap(reads);
  view_.swap(view);
}

}  // namespace quorate::server
