#include "storage/state/allowance/allowance.h"

#include <algorithm>
#include <utility>

namespace quorate::storage {
namespace {

constexpr std::uint64_t kVisitedBytesPerUnit = 2 * kValueBytesPerUnit;

class MeteredCursor final : public Cursor {
 public:
  MeteredCursor(std::unique_ptr<Cursor> cursor, Family family, const MeteredKeys& meter)
      : cursor_(std::move(cursor)), family_(family), meter_(meter) {
    Pay();
  }

  bool Valid() const override { return paid_ && cursor_->Valid(); }
  std::string_view key() const override { return cursor_->key(); }
  std::string_view stored() const override { return cursor_->stored(); }
  Outline outline() const override { return cursor_->outline(); }
  void Next() override {
    cursor_->Next();
    Pay();
  }
  void Seek(std::string_view target) override {
    cursor_->Seek(target);
    Pay();
  }
  Status status() const override { return paid_ ? cursor_->status() : paid_; }

 private:
  // A cursor that has failed pays nothing, because a deferral would hide this node's error.
  void Pay() {
    if (cursor_->Valid()) {
      paid_ = meter_.PayForRead(family_, key().size(), outline().bytes);
    } else if (cursor_->status()) {
      paid_ = meter_.Spend(kRowPrice);
    }
  }

  const std::unique_ptr<Cursor> cursor_;
  const Family family_;
  const MeteredKeys& meter_;
  Status paid_;
};

}  // namespace

Status MeteredKeys::Spend(std::uint64_t price) const {
  if (!metering_) return {};
  exceeded_ = exceeded_ || price > left_;
  if (exceeded_) return Fail(ErrorCode::kInvalid, "the command exceeds its allowance");
  left_ -= price;
  return {};
}

Status MeteredKeys::PayForRead(Family family, std::size_t name_bytes,
                               std::size_t value_bytes) const {
  if (purpose_ == ReadPurpose::kReplace) return Spend(PriceOfRead(family, name_bytes, value_bytes));
  return Spend(PriceOfVisit(name_bytes, purpose_ == ReadPurpose::kVisitValues ? value_bytes : 0));
}

WorkLimits MeteredKeys::Narrow(WorkLimits limits) const {
  limits.visited_keys = std::min<std::uint64_t>(limits.visited_keys, left_ / kRowPrice);
  limits.visited_bytes =
      std::min<std::uint64_t>(limits.visited_bytes, left_ * kVisitedBytesPerUnit);
  return limits;
}

std::uint64_t MeteredKeys::Spent(std::size_t visited_keys, std::size_t visited_bytes) const {
  const std::uint64_t visits =
      std::max(visited_keys * kRowPrice, visited_bytes / kVisitedBytesPerUnit);
  return std::clamp(visits, allowance_ - left_, allowance_);
}

Result<std::optional<SharedRecord>> MeteredKeys::GetShared(std::string_view key,
                                                           bool with_value) const {
  Result<std::optional<SharedRecord>> found =
      purpose_ == ReadPurpose::kVisitKeys ? keys_.GetHead(key) : keys_.GetShared(key, with_value);
  if (!found) return found;
  const std::optional<SharedRecord>& record = *found;
  const std::size_t bytes = record ? record->value_bytes : 0;
  QUORATE_RETURN_IF_ERROR(PayForRead(Family::kRecords, key.size(), bytes));
  return found;
}

Result<std::optional<std::string>> MeteredKeys::GetRow(std::string_view name) const {
  Result<std::optional<std::string>> found = keys_.GetRow(name);
  if (!found) return found;
  const std::optional<std::string>& row = *found;
  QUORATE_RETURN_IF_ERROR(PayForRead(Family::kRows, name.size(), row ? row->size() : 0));
  return found;
}

Result<std::unique_ptr<Cursor>> MeteredKeys::NewCursor(Family family, std::string_view first,
                                                       std::string_view last) const {
  QUORATE_RETURN_IF_ERROR(Spend(0));  // A caller may not have checked its other cursor yet.
  Result<std::unique_ptr<Cursor>> opened = keys_.NewCursor(family, first, last);
  if (!opened || !metering_) return opened;
  return std::make_unique<MeteredCursor>(std::move(*opened), family, *this);
}

}  // namespace quorate::storage
