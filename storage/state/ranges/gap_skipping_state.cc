#include "storage/state/ranges/gap_skipping_state.h"

#include <iterator>
#include <utility>

namespace quorate::storage {
namespace {

bool IsBelowBound(std::string_view key, std::string_view bound) {
  return bound.empty() || key < bound;
}

// Reads its range in pieces, each of which ends where a known gap might otherwise be entered.
class GapSkippingCursor final : public Cursor {
 public:
  GapSkippingCursor(const ReadableState& state, Family family, KnownGaps& gaps,
                    std::string_view first, std::string_view last)
      : state_(state), family_(family), gaps_(gaps), last_(last) {
    MoveTo(std::string(first), /*after_key=*/false);
  }

  bool Valid() const override { return piece_ != nullptr; }
  std::string_view key() const override { return piece_->key(); }
  std::string_view stored() const override { return piece_->stored(); }
  Outline outline() const override { return piece_->outline(); }
  void Next() override { MoveTo(std::string(key()) + '\0', /*after_key=*/true); }
  void Seek(std::string_view target) override { MoveTo(std::string(target), /*after_key=*/false); }
  Status status() const override { return Valid() ? piece_->status() : status_; }

 private:
  void MoveTo(std::string target, bool after_key) {
    for (;; after_key = false) {
      if (const std::string* const end = gaps_.EndOfGapAt(target)) {
        if (end->empty()) break;
        target = *end;
        after_key = false;
      }
      if (!IsBelowBound(target, last_)) break;
      status_ = MovePiece(target, after_key);
      if (!status_) break;
      if (piece_->Valid()) {
        // The empty key must not become the end of a gap, where it would mean no upper bound.
        if (piece_->key() != target) gaps_.Add(target, piece_->key(), after_key);
        return;
      }
      gaps_.Add(target, piece_end_, after_key);
      if (piece_end_.empty()) break;
      target = piece_end_;
    }
    piece_.reset();
  }

  Status MovePiece(std::string_view target, bool after_key) {
    if (piece_ == nullptr || !IsBelowBound(target, piece_end_)) {
      const std::string_view gap = gaps_.NextUnguardedStart(target);
      piece_end_ = !gap.empty() && IsBelowBound(gap, last_) ? gap : last_;
      Result<std::unique_ptr<Cursor>> opened = state_.NewCursor(family_, target, piece_end_);
      if (!opened) return Forward(opened);
      piece_ = std::move(*opened);
    } else if (after_key) {
      piece_->Next();
    } else {
      piece_->Seek(target);
    }
    return piece_->Valid() ? Status() : piece_->status();
  }

  const ReadableState& state_;
  const Family family_;
  KnownGaps& gaps_;
  const std::string last_;
  std::unique_ptr<Cursor> piece_;  // null at the end and after an error
  std::string piece_end_;
  Status status_;
};

}  // namespace

void KnownGaps::Add(std::string_view first, std::string_view end, bool after_key) {
  if (!IsBelowBound(first, end)) return;
  const auto next = ends_.upper_bound(first);
  auto gap = next == ends_.begin() ? ends_.end() : std::prev(next);
  if (gap == ends_.end() || gap->second != first) {
    gap = ends_.emplace_hint(next, first, end);
    if (!after_key) unguarded_starts_.emplace(first);
  }
  if (next != ends_.end() && next->first == end) {
    gap->second = std::move(next->second);
    ends_.erase(next);
  } else {
    gap->second = end;
  }
}

const std::string* KnownGaps::EndOfGapAt(std::string_view key) const {
  const auto next = ends_.upper_bound(key);
  if (next == ends_.begin()) return nullptr;
  const std::string& end = std::prev(next)->second;
  return IsBelowBound(key, end) ? &end : nullptr;
}

std::string_view KnownGaps::NextUnguardedStart(std::string_view key) const {
  const auto next = unguarded_starts_.upper_bound(key);
  return next == unguarded_starts_.end() ? std::string_view() : *next;
}

Result<std::unique_ptr<Cursor>> GapSkippingState::NewCursor(Family family, std::string_view first,
                                                            std::string_view last) const {
  if (++cursors_ <= kPlainCursors) return state_.NewCursor(family, first, last);
  return std::make_unique<GapSkippingCursor>(state_, family,
                                             gaps_[static_cast<std::size_t>(family)], first, last);
}

}  // namespace quorate::storage
