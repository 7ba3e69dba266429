#include "storage/state/ranges/resumable_state.h"

#include <cstdint>
#include <utility>

namespace quorate::storage {
namespace {

// Fewer deleted rows are cheaper to cross again than to remember.
constexpr std::uint64_t kMinLeapRows = 16;

class ResumableCursor final : public Cursor {
 public:
  ResumableCursor(const ReadableState& state, Family family, SkipLimit& limit,
                  ResumableState::Progress& progress, std::string_view first, std::string_view last)
      : state_(state),
        family_(family),
        limit_(limit),
        leaps_(progress.leaps[static_cast<std::size_t>(family)]),
        paused_(progress.paused),
        last_(last) {
    MoveTo(std::string(first), /*is_next=*/false);
  }

  bool Valid() const override { return rows_ != nullptr; }
  std::string_view key() const override { return rows_->key(); }
  std::string_view stored() const override { return rows_->stored(); }
  Outline outline() const override { return rows_->outline(); }
  void Next() override { MoveTo(std::string(key()) + '\0', /*is_next=*/true); }
  void Seek(std::string_view target) override { MoveTo(std::string(target), /*is_next=*/false); }
  Status status() const override { return Valid() ? rows_->status() : status_; }

 private:
  void MoveTo(std::string target, bool is_next) {
    for (auto leap = leaps_.find(target); leap != leaps_.end(); leap = leaps_.find(target)) {
      target = leap->second;
      is_next = false;
    }
    if (!last_.empty() && target >= last_) return rows_.reset();
    const std::uint64_t skipped_before = limit_.skipped();
    status_ = MoveRows(target, is_next);
    if (status_ && StopsBy(target)) status_ = MoveRows(target, is_next);
    if (!status_) return rows_.reset();
    if (stop_ && (!rows_->Valid() || StopsBy(rows_->key()))) return Pause(target, *stop_);
    if (!rows_->Valid()) return rows_.reset();
    if (limit_.skipped() - skipped_before >= kMinLeapRows && target < rows_->key()) {
      leaps_.emplace(std::move(target), rows_->key());
    }
  }

  // A cursor that has stopped is replaced.
  Status MoveRows(std::string_view target, bool is_next) {
    if (rows_ == nullptr || StopsBy(target)) {
      stop_.reset();
      Result<std::unique_ptr<Cursor>> opened = state_.NewCursor(family_, target, last_);
      if (!opened) return Forward(opened);
      rows_ = std::move(*opened);
    } else if (is_next) {
      rows_->Next();
    } else {
      rows_->Seek(target);
    }
    std::optional<std::string> stop = limit_.TakeStop(family_);
    if (stop && !StopsBy(*stop)) stop_ = std::move(stop);
    return rows_->Valid() ? Status() : rows_->status();
  }

  bool StopsBy(std::string_view name) const { return stop_ && *stop_ <= name; }

  void Pause(const std::string& target, const std::string& stop) {
    leaps_.emplace(target, stop);
    paused_ = true;
    status_ = Fail(ErrorCode::kInvalid, "the read has paused among deleted rows");
    rows_.reset();
  }

  const ReadableState& state_;
  const Family family_;
  SkipLimit& limit_;
  ResumableState::Leaps& leaps_;
  bool& paused_;
  const std::string last_;
  std::unique_ptr<Cursor> rows_;     // null at the end and after an error
  std::optional<std::string> stop_;  // rows_ is incomplete from this name on
  Status status_;
};

}  // namespace

Result<std::unique_ptr<Cursor>> ResumableState::NewCursor(Family family, std::string_view first,
                                                          std::string_view last) const {
  return std::make_unique<ResumableCursor>(state_, family, limit_, progress_, first, last);
}

}  // namespace quorate::storage
