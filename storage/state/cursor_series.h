// Lets many short cursors over the rows of one view share an iterator of the database. Opening one
// costs more than reading a few rows.
#pragma once

#include <memory>
#include <utility>

#include "base/assert.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

struct SpareIterator;

// Applies to the cursors that this thread opens while it exists. They must not outlive it, and it
// must not outlive their view. Its iterator keeps compacted tables on the disk, so it must be
// brief.
class CursorSeries {
 public:
  CursorSeries() : outer_(std::exchange(current, this)) {}
  ~CursorSeries() {
    QUORATE_ASSERT(current == this, "a thread's series end in reverse order");
    current = outer_;
  }
  CursorSeries(const CursorSeries&) = delete;
  CursorSeries& operator=(const CursorSeries&) = delete;

  // For views. Returns null outside a series, and for all views but the first that asks.
  static std::shared_ptr<SpareIterator>* SpareOf(const ReadableState& view) {
    if (current == nullptr) return nullptr;
    if (current->view_ == nullptr) current->view_ = &view;
    return current->view_ == &view ? &current->spare_ : nullptr;
  }

 private:
  static inline thread_local CursorSeries* current = nullptr;

  CursorSeries* const outer_;
  const ReadableState* view_ = nullptr;
  std::shared_ptr<SpareIterator> spare_;
};

}  // namespace quorate::storage
