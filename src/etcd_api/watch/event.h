// A change as an etcd event. Its values go straight into each response, and all else is encoded
// once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "quorate/watch.h"

namespace quorate::etcd_api::watch {

// The encoding of a pb::Event without its two values. Protobuf messages can be concatenated, so
// prev_kv is a suffix that a watch can leave out.
struct EventFrame {
  // `key` is the key of the change without the history prefix.
  static EventFrame Of(const KeyChange& change, std::string_view key);

  std::string bytes{};
  // Offsets in `bytes`.
  std::uint32_t value_at = 0;
  std::uint32_t without_previous = 0;
  std::uint32_t previous_at = 0;
};

// The change and its frame must outlive the event.
class Event {
 public:
  Event(const KeyChange& change, const EventFrame& frame, bool with_previous)
      : value_(change.value), frame_(&frame) {
    if (with_previous && change.previous && change.previous_record) previous_ = &*change.previous;
    size_ = value_.size() + (previous_ != nullptr ? frame.bytes.size() + previous_->size()
                                                  : frame.without_previous);
  }

  // Of the encoding.
  std::size_t size() const { return size_; }
  // `out` must have Text(), like a sink of client/proto/field_writer.h.
  template <typename Sink>
  void WriteTo(Sink& out) const {
    const std::string_view frame = frame_->bytes;
    const std::size_t end = previous_ != nullptr ? frame_->previous_at : frame_->without_previous;
    out.Text(frame.substr(0, frame_->value_at));
    out.Text(value_);
    if (end > frame_->value_at) out.Text(frame.substr(frame_->value_at, end - frame_->value_at));
    if (previous_ == nullptr) return;
    out.Text(*previous_);
    out.Text(frame.substr(end));
  }

 private:
  std::string_view value_;
  const EventFrame* frame_;
  const std::string* previous_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace quorate::etcd_api::watch
