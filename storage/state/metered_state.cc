#include "storage/state/metered_state.h"

#include <utility>

namespace quorate::storage {
namespace {

class ReadWorkCursor final : public Cursor {
 public:
  ReadWorkCursor(std::unique_ptr<Cursor> cursor, ReadWork& work)
      : cursor_(std::move(cursor)), work_(work) {
    ++work_.lookups;
    CountRow();
  }

  bool Valid() const override { return cursor_->Valid(); }
  std::string_view key() const override { return cursor_->key(); }
  std::string_view stored() const override { return cursor_->stored(); }
  void Next() override {
    cursor_->Next();
    CountRow();
  }
  void Seek(std::string_view target) override {
    cursor_->Seek(target);
    ++work_.lookups;
    CountRow();
  }
  Status status() const override { return cursor_->status(); }

 private:
  void CountRow() {
    if (cursor_->Valid()) work_.AddRow(cursor_->key().size() + cursor_->stored().size());
  }

  const std::unique_ptr<Cursor> cursor_;
  ReadWork& work_;
};

}  // namespace

Result<std::optional<Record>> MeteredState::Get(std::string_view key) const {
  Result<std::optional<Record>> found = state_.Get(key);
  ++work_.lookups;
  if (!found) return found;
  const std::optional<Record>& record = *found;
  work_.AddRow(key.size() + (record ? record->value.size() : 0));
  return found;
}

Result<std::optional<std::string>> MeteredState::GetRow(std::string_view name) const {
  Result<std::optional<std::string>> found = state_.GetRow(name);
  ++work_.lookups;
  if (!found) return found;
  const std::optional<std::string>& row = *found;
  work_.AddRow(name.size() + (row ? row->size() : 0));
  return found;
}

Result<std::unique_ptr<Cursor>> MeteredState::NewCursor(Family family, std::string_view first,
                                                        std::string_view last) const {
  Result<std::unique_ptr<Cursor>> cursor = state_.NewCursor(family, first, last);
  if (!cursor) return cursor;
  return std::make_unique<ReadWorkCursor>(std::move(*cursor), work_);
}

}  // namespace quorate::storage
