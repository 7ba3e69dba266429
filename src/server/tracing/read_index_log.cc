#include "src/server/tracing/read_index_log.h"

#include <algorithm>
#include <ranges>
#include <string>

#include "src/server/protocol/service_limits.h"
#include "src/server/tracing/tracer.h"

namespace quorate::server {
namespace {

constexpr std::size_t kMaxPendingReadIndexes = 4096;
constexpr std::size_t kMaxRetainedRequestIds = 4096;

}  // namespace

void ReadIndexLog::RecordBuffer::Add(ReadIndexRecord record) {
  requests += record.origins.request_ids.size();
  records.push_back(std::move(record));
  while (requests > kMaxRetainedRequestIds) {
    requests -= records.front().origins.request_ids.size();
    records.pop_front();
  }
}

void ReadIndexLog::OnRequest(raft::NodeId peer, std::uint64_t number, ReadOrigins origins,
                             raft::Time now) {
  if (origins.request_ids.empty()) return;
  if (pending_.size() == kMaxPendingReadIndexes) pending_.erase(pending_.begin());
  pending_[{peer, number}] = {std::move(origins), now};
}

void ReadIndexLog::OnReply(raft::NodeId peer, std::uint64_t number, bool granted, raft::Time now) {
  auto found = pending_.extract({peer, number});
  if (found.empty()) return;  // the request named no reads, or was dropped
  const raft::Duration took = now - found.mapped().at;
  const bool slow = granted && slow_detector_.ObserveIsSlow(took, limits_.slow_request);
  ReadIndexRecord record{.at = std::chrono::system_clock::now(),
                         .asked_by = peer,
                         .took = took,
                         .granted = granted,
                         .origins = std::move(found.mapped().origins)};
  if (tracer_ != nullptr) tracer_->RecordReadIndex(record, now);
  Log(record, slow, now);
  (slow || !granted ? notable_ : others_).Add(std::move(record));
}

void ReadIndexLog::Log(const ReadIndexRecord& record, bool slow, raft::Time now) {
  std::uint64_t suppressed = 0;
  const bool notable = slow || !record.granted;
  if (!log_.debugging() && !(notable && log_limit_.Allow(now, suppressed))) return;
  const std::string ids =
      std::ranges::to<std::string>(record.origins.request_ids | std::views::join_with(' '));
  const double millis = static_cast<double>(record.took.count()) / 1000;
  const Logger::Fields fields = {{"request_id", ids},
                                 {"asked_by", record.asked_by},
                                 {"took_ms", millis},
                                 {"left_out", suppressed}};
  if (!record.granted) {
    log_.Info("forwarded reads not confirmed", fields);
  } else if (slow) {
    log_.Warn("slow confirmation of forwarded reads", fields);
  } else {
    log_.Debug("forwarded reads confirmed", fields);
  }
}

std::vector<const ReadIndexRecord*> ReadIndexLog::Find(std::string_view id) const {
  std::vector<const ReadIndexRecord*> found;
  for (const RecordBuffer* buffer : {&notable_, &others_}) {
    for (const ReadIndexRecord& record : buffer->records) {
      const ReadOrigins& origins = record.origins;
      const bool matches =
          std::ranges::find(origins.request_ids, id) != origins.request_ids.end() ||
          std::ranges::any_of(origins.traces, [id](const wire::TraceContext& trace) {
            return FormatTraceId(trace) == id;
          });
      if (matches) found.push_back(&record);
    }
  }
  return found;
}

}  // namespace quorate::server
