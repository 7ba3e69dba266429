#include "client/call/call_group.h"

#include <utility>

#include "client/call/call.h"

namespace quorate::internal {

CallGroup::CallGroup(std::unique_ptr<CallTrace> trace) {
  if (trace == nullptr) return;
  summary_.trace = std::move(*trace);
  // A span that began before `started_` would end too early.
  summary_.trace->start = std::chrono::system_clock::now();
}

void CallGroup::OnCallStarted(Call& call, RequestIdGenerator& ids) {
  const MutexLock lock(mutex_);
  if (request_id_.empty()) request_id_ = ids.Next();
  call.request_id = request_id_;
  if (const std::optional<CallTrace>& trace = summary_.trace) {
    call.trace =
        std::make_unique<CallTrace>(CallTrace{.caller = trace->caller, .span = trace->span});
  }
}

void CallGroup::OnCallEnded(const Call& call, std::uint64_t node, const Certificate* certificate) {
  const MutexLock lock(mutex_);
  if (node != 0) summary_.node = node;
  summary_.certificate = certificate != nullptr ? std::optional(*certificate) : std::nullopt;
  if (summary_.trace && call.trace != nullptr) summary_.trace->AppendRefusals(*call.trace);
}

void CallGroup::OnTransactionReply(std::string_view key) {
  const MutexLock lock(mutex_);
  if (!key.empty()) failed_key_ = key;
}

void CallGroup::RecordConflict(const Error& conflict) {
  const MutexLock lock(mutex_);
  if (summary_.trace) summary_.trace->RecordRefusal(summary_.node, conflict);
}

std::string CallGroup::request_id() const {
  const MutexLock lock(mutex_);
  return request_id_;
}

std::string CallGroup::failed_key() const {
  const MutexLock lock(mutex_);
  return failed_key_;
}

CallGroup::Summary CallGroup::Summarize() const {
  const MutexLock lock(mutex_);
  Summary summary = summary_;
  summary.took =
      std::chrono::ceil<std::chrono::microseconds>(std::chrono::steady_clock::now() - started_);
  return summary;
}

}  // namespace quorate::internal
