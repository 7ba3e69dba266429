#include "src/server/tracing/span_queue.h"

#include <algorithm>

#include "src/format/version.h"

namespace quorate::server {
namespace {

constexpr raft::Duration kFirstExportBackoff{1'000'000};
constexpr raft::Duration kMaxExportRetryAfter{3'600'000'000};
constexpr raft::Duration kExportGiveUpAfter{60'000'000};

// The statuses that the OTLP specification lists as retryable, and 0 for no response.
bool IsRetryableOtlpStatus(unsigned status) {
  return status == 0 || status == 429 || (status >= 502 && status <= 504);
}

}  // namespace

SpanQueue::SpanQueue(const otlp::Resource& resource, SpanCounts& counts)
    : counts_(counts),
      spans_(*waiting_.add_from()->add_from()->mutable_spans()),
      backoff_(kFirstExportBackoff) {
  *waiting_.mutable_from(0)->mutable_resource() = resource;
  otlp::Scope& scope = *waiting_.mutable_from(0)->mutable_from(0)->mutable_scope();
  scope.set_name("quorate");
  scope.set_version(kProgramVersion);
}

void SpanQueue::Count(SpanOutcome outcome, std::size_t spans) {
  counts_[static_cast<std::size_t>(outcome)] += spans;
}

bool SpanQueue::Admit(std::size_t spans) {
  const bool fits = static_cast<std::size_t>(spans_.size()) + spans <= kMaxSpans;
  if (!fits) Count(SpanOutcome::kQueueFull, spans);
  return fits;
}

// Swapping instead of copying reuses the memory of spans that were already sent.
void SpanQueue::Add(Spans& spans) {
  if (Admit(static_cast<std::size_t>(spans.size()))) {
    for (otlp::Span& span : spans) spans_.Add()->Swap(&span);
  }
  spans.Clear();
}

bool SpanQueue::HasFullBatch() const {
  return static_cast<std::size_t>(spans_.size()) >= kBatchSpans;
}

const std::string* SpanQueue::NextRequestBody(raft::Time now) {
  if (now < not_before_) return nullptr;
  if (batch_spans_ > 0) return &body_;
  if (spans_.empty()) return nullptr;
  static_cast<void>(waiting_.SerializeToString(&body_));
  batch_spans_ = static_cast<std::size_t>(spans_.size());
  spans_.Clear();
  batch_started_ = now;
  return &body_;
}

bool SpanQueue::OnResponse(const Response& response, raft::Time now) {
  if (response.status >= 200 && response.status < 300) return OnAccepted(response.body);
  if (IsRetryableOtlpStatus(response.status)) {
    ScheduleRetry(response.retry_after, now);
  } else {
    FinishBatch(SpanOutcome::kRejected);
  }
  return false;
}

// A successful response may still reject some of the spans.
bool SpanQueue::OnAccepted(const std::string& body) {
  otlp::Answer response;
  std::size_t rejected = 0;
  if (response.ParseFromString(body) && response.partly().rejected_spans() > 0) {
    rejected = std::min(static_cast<std::size_t>(response.partly().rejected_spans()), batch_spans_);
  }
  Count(SpanOutcome::kRejected, rejected);
  batch_spans_ -= rejected;
  const bool accepted = batch_spans_ > 0;
  FinishBatch(SpanOutcome::kExported);
  backoff_ = kFirstExportBackoff;
  return accepted;
}

void SpanQueue::ScheduleRetry(const std::optional<raft::Duration>& retry_after, raft::Time now) {
  not_before_ = now + std::min(retry_after.value_or(backoff_), kMaxExportRetryAfter);
  backoff_ = std::min(2 * backoff_, kExportGiveUpAfter);
  if (not_before_ - batch_started_ > kExportGiveUpAfter) FinishBatch(SpanOutcome::kUnreachable);
}

void SpanQueue::FinishBatch(SpanOutcome outcome) {
  Count(outcome, batch_spans_);
  batch_spans_ = 0;
  body_.clear();
}

}  // namespace quorate::server
