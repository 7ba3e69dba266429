// The changes of a wire::WatchPage, encoded with one copy of each and no allocation for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "storage/state/watch/change_log.h"

namespace quorate::storage {

// Protobuf messages can be concatenated, so the sender appends the page's other fields.
class EncodedPage {
 public:
  // A page usually ends with the entry that reaches this size.
  static constexpr std::size_t kFullBytes = 256 << 10;
  // The unused bytes at the start of a buffer, in which the sender can build a frame's header.
  static constexpr std::size_t kHeadroom = 160;

  // The parts of a change that Append() includes.
  enum class Values : std::uint8_t { kCurrent, kPrevious, kBoth };
  struct Size {
    std::size_t changes = 0;
    std::size_t bytes = 0;
  };

  void Append(const KeyChange& change, Values values);
  // Removes the changes that were appended since size() returned `size`.
  void Truncate(Size size);
  void Clear() {
    Truncate({});
    partial = false;
  }

  Size size() const { return {changes_, view().size()}; }
  bool empty() const { return changes_ == 0; }
  raft::Index first_index() const {
    QUORATE_ASSERT(!empty(), "only a page with changes has a first index");
    return first_index_;
  }
  std::string_view view() const {
    return empty() ? std::string_view() : std::string_view(buffer_).substr(kHeadroom);
  }
  // Returns the headroom and the changes.
  std::string Release() &&;

  bool partial = false;  // as in wire::WatchPage

 private:
  void Reserve(std::size_t bytes);

  std::string buffer_;  // the headroom and the changes, or empty if there are none
  std::size_t changes_ = 0;
  raft::Index first_index_ = 0;
};

}  // namespace quorate::storage
