// Connects the event loop with the gateway threads that read the state themselves. The loop
// publishes the state and the node's condition, and collects the completed reads for the log.
// Each thread has a channel of its own, so the threads do not contend with each other.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "client/common/mutex.h"
#include "src/gateway/reads/node_reader.h"
#include "src/node/read/read_facts.h"
#include "src/server/reads/past_reads.h"
#include "src/server/tracing/direct_read.h"

namespace quorate::server {

struct NodeCondition {
  raft::NodeId id = 0;
  raft::Term term = 0;
  std::uint64_t cluster_id = 0;
  ReadFacts facts{};
  bool confirms_in_time = false;  // a shared confirmation is unlikely to time out
  bool confirms_quickly = false;  // a strong read here takes about as long as at the leader
  raft::Time sampled{0};          // a condition expires, because the event loop may stall
  std::optional<std::uint64_t> cluster_clock_us{};  // at `sampled`; nullopt while it stands still

  bool operator==(const NodeCondition&) const = default;
};

class DirectReads final : public gateway::NodeReaders {
 public:
  using State = std::shared_ptr<const storage::StateMachine>;
  class Channel;

  std::unique_ptr<gateway::NodeReader> NewReader() override;

  // These are for the event loop's thread.

  // Any thread may call `wake` when Collect() is due. Set it before the first state.
  void SetWake(std::function<void()> wake) { wake_ = std::move(wake); }
  void SetCondition(const NodeCondition& condition);
  // Null stops the direct reads. The threads release the previous state when their current reads
  // end, and after the next Collect().
  void SetState(const State& state);
  void Collect(const std::function<void(const DirectRead&)>& record);

 private:
  Mutex mutex_;
  std::vector<std::shared_ptr<Channel>> channels_ QUORATE_GUARDED_BY(mutex_);
  State state_ QUORATE_GUARDED_BY(mutex_);
  NodeCondition condition_ QUORATE_GUARDED_BY(mutex_);
  std::atomic<std::uint64_t> version_ = 0;  // of `condition_`
  std::atomic<bool> has_reads_ = false;     // in any channel
  std::function<void()> wake_;
  std::vector<DirectRead> collected_;  // scratch space of the event loop
};

// The public methods are for the channel's gateway thread.
class DirectReads::Channel {
 public:
  explicit Channel(DirectReads& owner) : owner_(owner) {}

  // Null if the node allows no direct reads, or if its event loop is too far behind in collecting
  // them. It must not be kept beyond one read, or a replaced database could not be removed.
  State state();
  // Returns false if `condition` is still the latest one.
  bool Refresh(NodeCondition& condition);
  // `view` is kept until the read is collected, so that the next scans can share it.
  void Add(const DirectRead& read, std::shared_ptr<const HistoryView> view);

 private:
  friend class DirectReads;

  void SetState(const State& state);
  // Swaps the reads with `reads`, which must be empty.
  void Take(std::vector<DirectRead>& reads);

  DirectReads& owner_;
  std::uint64_t version_ = 0;
  Mutex mutex_;
  State state_ QUORATE_GUARDED_BY(mutex_);  // has its own reference count
  std::vector<DirectRead> reads_ QUORATE_GUARDED_BY(mutex_);
  std::shared_ptr<const HistoryView> view_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::server
