#include "src/etcd_api/watch/responder.h"

#include <algorithm>
#include <string>

#include "client/proto/field_writer.h"
#include "src/etcd_api/watch/change_window.h"

namespace quorate::etcd_api::watch {
namespace {

// An event's field begins with a tag of one byte, and a length of at most five bytes.
constexpr std::size_t kMaxEventHeadBytes = 6;
// An event counts as this much longer in a reservation, for its framing or its JSON field names.
constexpr std::size_t kEventOverheadBytes = 32;
// The memory of a stream includes a message of this size, so a full pool does not stop it.
constexpr std::size_t kShortMessageBytes = 2 << 10;
// Many clients never cancel a compacted watch, so a stream remembers only 8 KiB of their ids.
constexpr std::size_t kMaxCompactedIds = 1024;

// Returns the number of events for the next fragment, which is at least one.
std::size_t FragmentLength(std::span<const Event> events) {
  std::size_t count = 1;
  for (std::size_t bytes = events.front().size(); count < events.size(); ++count) {
    bytes += events[count].size();
    if (bytes > kEventBytesPerMessage) break;
  }
  return count;
}

}  // namespace

std::size_t Responder::MemoryFor(std::span<const Event> events, bool fragments) const {
  std::size_t total = 0;
  while (!events.empty()) {
    const std::size_t count = fragments ? FragmentLength(events) : events.size();
    std::size_t bytes = count * kEventOverheadBytes;
    for (const Event& event : events.first(count)) bytes += event.size();
    if (bytes > kShortMessageBytes) total += exchange_->call->MemoryToSend(bytes);
    events = events.subspan(count);
  }
  return total;
}

pb::WatchResponse& Responder::Begin(std::int64_t id, std::uint64_t revision) {
  highest_ = std::max(highest_, revision);
  // Clear() would free the header.
  exchange_->SetHeader(revision, *response_.mutable_header());
  response_.set_watch_id(id);
  response_.clear_created();
  response_.clear_canceled();
  response_.clear_compact_revision();
  response_.clear_cancel_reason();
  response_.clear_fragment();
  return response_;
}

void Responder::Send(std::span<const Event> events, memory::Charge reserved) {
  std::size_t bytes = response_.ByteSizeLong();
  for (const Event& event : events) bytes += kMaxEventHeadBytes + event.size();
  std::string message;
  message.reserve(bytes);
  static_cast<void>(response_.AppendToString(&message));
  wire::AppendFields(message, [&](auto& out) {
    for (const Event& event : events) {
      out.Head(pb::WatchResponse::kEventsFieldNumber, event.size());
      event.WriteTo(out.sink);
    }
  });
  exchange_->call->Send({std::move(message), std::move(reserved)});
}

void Responder::Created(std::int64_t id, std::uint64_t revision) {
  std::erase(compacted_, id);
  Begin(id, revision).set_created(true);
  Send();
}

void Responder::Refused(std::string_view reason, std::uint64_t revision) {
  pb::WatchResponse& response = Begin(kNoWatchId, revision);
  response.set_created(true);
  response.set_canceled(true);
  response.set_cancel_reason(std::string(reason));
  Send();
}

void Responder::Cancelled(std::int64_t id, std::string_view reason) {
  pb::WatchResponse& response = Begin(id, highest_);
  response.set_canceled(true);
  response.set_cancel_reason(std::string(reason));
  Send();
}

void Responder::Compacted(std::int64_t id, std::uint64_t floor) {
  if (compacted_.size() == kMaxCompactedIds) compacted_.erase(compacted_.begin());
  compacted_.push_back(id);
  pb::WatchResponse& response = Begin(id, highest_);
  response.set_canceled(true);
  response.set_compact_revision(static_cast<std::int64_t>(floor));
  Send();
}

void Responder::ConfirmIfCompacted(std::int64_t id) {
  if (std::erase(compacted_, id) != 0) Cancelled(id);
}

void Responder::Progress(std::int64_t id, std::uint64_t revision) {
  Begin(id, revision);
  Send();
}

void Responder::Events(std::int64_t id, std::uint64_t revision, std::span<const Event> events,
                       bool fragments, memory::Charge reserved) {
  if (events.empty()) return;
  if (fragments) return Part(id, revision, events, /*last=*/true, std::move(reserved));
  Begin(id, revision);
  Send(events, std::move(reserved));
}

void Responder::Part(std::int64_t id, std::uint64_t revision, std::span<const Event> events,
                     bool last, memory::Charge reserved) {
  // A filter may leave no event for the response that completes the earlier fragments.
  if (events.empty() && last && response_.fragment()) return Progress(id, revision);
  while (!events.empty()) {
    const std::size_t count = FragmentLength(events);
    Begin(id, revision).set_fragment(!last || count < events.size());
    const auto fragment = events.first(count);
    Send(fragment, reserved.Split(MemoryFor(fragment, /*fragments=*/false)));
    events = events.subspan(count);
  }
}

void Responder::Abort(const Error& error) {
  exchange_->Fail(OwnError(Code::kUnavailable, error.detail));
}

}  // namespace quorate::etcd_api::watch
