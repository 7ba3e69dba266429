#include "storage/state/counting_state.h"

#include <utility>

namespace quorate::storage {
namespace {

class CountingCursor final : public Cursor {
 public:
  CountingCursor(std::unique_ptr<Cursor> cursor, Work& work)
      : cursor_(std::move(cursor)), work_(work) {
    Load();
  }

  bool Valid() const override { return valid_; }
  std::string_view key() const override { return key_; }
  std::string_view stored() const override {
    return outline_.start.size() == outline_.bytes ? outline_.start : cursor_->stored();
  }
  Outline outline() const override { return outline_; }
  void Next() override {
    cursor_->Next();
    Load();
  }
  void Seek(std::string_view target) override {
    cursor_->Seek(target);
    Load();
  }
  void Approach(std::string_view target) override {
    cursor_->Approach(target);
    Load();
  }
  Status status() const override { return cursor_->status(); }

 private:
  void Load() {
    valid_ = cursor_->Valid();
    key_ = valid_ ? cursor_->key() : std::string_view();
    outline_ = valid_ ? cursor_->outline() : Outline();
    work_.Read(1, key_.size() + outline_.bytes);
  }

  const std::unique_ptr<Cursor> cursor_;
  Work& work_;
  bool valid_ = false;
  std::string_view key_;
  Outline outline_;
};

}  // namespace

Result<std::optional<Record>> CountingState::Get(std::string_view key) const {
  Result<std::optional<Record>> found = state_.Get(key);
  if (!found) return found;
  const std::optional<Record>& record = *found;
  work_.Read(1, key.size() + (record ? record->value.size() : 0));
  return found;
}

Result<std::optional<SharedRecord>> CountingState::GetShared(std::string_view key,
                                                             bool with_value) const {
  return Count(key, state_.GetShared(key, with_value));
}

Result<std::optional<SharedRecord>> CountingState::GetHead(std::string_view key) const {
  return Count(key, state_.GetHead(key));
}

Result<std::optional<SharedRecord>> CountingState::Count(
    std::string_view key, Result<std::optional<SharedRecord>> found) const {
  if (!found) return found;
  const std::optional<SharedRecord>& record = *found;
  work_.Read(1, key.size() + (record ? record->value_bytes : 0));
  return found;
}

Result<std::optional<std::string>> CountingState::GetRow(std::string_view name) const {
  Result<std::optional<std::string>> found = state_.GetRow(name);
  if (!found) return found;
  const std::optional<std::string>& value = *found;
  work_.Read(1, name.size() + (value ? value->size() : 0));
  return found;
}

Result<std::unique_ptr<Cursor>> CountingState::NewOrderedCursor(KeyOrder order, Family family,
                                                                std::string_view first,
                                                                std::string_view last) const {
  Result<std::unique_ptr<Cursor>> opened = state_.NewOrderedCursor(order, family, first, last);
  if (!opened) return opened;
  return std::make_unique<CountingCursor>(std::move(*opened), work_);
}

}  // namespace quorate::storage
