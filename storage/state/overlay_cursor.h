// A cursor that shows buffered writes on top of another cursor.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/state/readable_state.h"

namespace quorate::storage {

// `Map` is an ordered map with a transparent comparison, which must outlive the cursor. `StoredOf`
// turns one of its values into std::optional<std::string_view>: the stored bytes, or nullopt for a
// deletion. `base` covers the same range [first, last).
template <typename Map, typename StoredOf>
class OverlayCursor final : public Cursor {
 public:
  OverlayCursor(std::unique_ptr<Cursor> base, const Map& writes, StoredOf stored_of,
                std::string_view first, std::string_view last)
      : base_(std::move(base)),
        writes_(writes),
        stored_of_(std::move(stored_of)),
        last_(last),
        write_(writes.lower_bound(first)) {
    Settle();
  }

  bool Valid() const override { return written_ || base_->Valid(); }
  std::string_view key() const override {
    return written_ ? std::string_view(write_->first) : base_->key();
  }
  std::string_view stored() const override { return written_ ? *written_ : base_->stored(); }
  Outline outline() const override { return written_ ? Cursor::outline() : base_->outline(); }
  void Next() override {
    if (written_) {
      ++write_;
    } else {
      base_->Next();
    }
    Settle();
  }
  void Seek(std::string_view target) override {
    write_ = writes_.lower_bound(target);
    if (base_->Valid() && base_->key() < target) base_->Seek(target);
    Settle();
  }
  Status status() const override { return base_->status(); }

 private:
  // Skips deletions and the keys that they or other writes hide.
  void Settle() {
    written_.reset();
    for (; write_ != writes_.end(); ++write_) {
      const std::string_view name = write_->first;
      if (!last_.empty() && name >= last_) return;
      if (base_->Valid() ? base_->key() < name : !base_->status()) return;
      if (base_->Valid() && base_->key() == name) base_->Next();
      written_ = stored_of_(write_->second);
      if (written_) return;
    }
  }

  const std::unique_ptr<Cursor> base_;
  const Map& writes_;
  const StoredOf stored_of_;
  const std::string last_;
  decltype(std::declval<const Map&>().end()) write_;
  std::optional<std::string_view> written_;  // set if the cursor is at `write_`
};

}  // namespace quorate::storage
