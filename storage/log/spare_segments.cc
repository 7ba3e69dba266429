#include "storage/log/spare_segments.h"

#include <algorithm>
#include <utility>

#include "base/situation.h"

namespace quorate::storage {

namespace {

bool NoLeisure(std::uint64_t /*zeros*/) {
  return false;
}

}  // namespace

Status SpareSegments::PrepareAhead(const HasLeisure& has_leisure) {
  const std::lock_guard lock(mutex_);
  return PrepareLocked(bytes_, [&](std::uint64_t zeros) { return !awaited_ && has_leisure(zeros); });
}

Status SpareSegments::PrepareNow(std::uint64_t capacity) {
  const auto lock = LockInAHurry();
  return PrepareLocked(capacity, NoLeisure);
}

std::unique_lock<std::mutex> SpareSegments::LockInAHurry() {
  awaited_ = true;
  std::unique_lock lock(mutex_);
  awaited_ = false;
  return lock;
}

Status SpareSegments::PrepareLocked(std::uint64_t capacity, const HasLeisure& has_leisure) {
  if (std::max(prepared_.capacity, recycled_.capacity) >= capacity) return {};
  prepared_ = {};
  NoteSizes();
  Result<std::unique_ptr<File>> file = PrepareSegment(files_, directory_, capacity, has_leisure);
  if (!file) return Forward(file);
  prepared_ = {std::move(*file), capacity};
  NoteSizes();
  return {};
}

Result<bool> SpareSegments::Recycle(Segment segment) {
  const std::lock_guard lock(mutex_);
  // No new reader can find the file, so that a count of one stays one.
  const bool enough = recycled_.capacity > 0 || (saving_ && prepared_.capacity > 0);
  if (enough || segment.capacity != bytes_ || segment.file.use_count() > 1) return false;
  // Durably, before anything is written over it: else a crash might bring the old name back with
  // new contents, which would be taken for damage.
  const Status taken = TakeName(files_, directory_, segment.sequence);
  if (!taken && taken.error().code == ErrorCode::kNoSpace) return false;
  if (!taken) return Forward(taken);
  recycled_ = {std::move(segment.file), segment.capacity};
  NoteSizes();
  ++recycled_count_;
  return true;
}

Result<Segment> SpareSegments::Name(std::uint32_t sequence, SegmentHeader header,
                                    Place previous_end) {
  const auto lock = LockInAHurry();
  QUORATE_RETURN_IF_ERROR(PrepareLocked(header.capacity, NoLeisure));
  const bool again = recycled_.capacity >= header.capacity;
  Spare& next = again ? recycled_ : prepared_;
  header.capacity = next.capacity;
  Result<Segment> segment = NameSegment(files_, directory_, next.file,
                                        again ? SpareName::kRecycled : SpareName::kPrepared,
                                        sequence, header, previous_end);
  if (!segment) return segment;
  QUORATE_SITUATION_IF("segment-reused", again);
  next = {};
  NoteSizes();
  return segment;
}

void SpareSegments::SaveSpace(bool save) {
  const std::lock_guard lock(mutex_);
  saving_ = save;
  if (!save || prepared_.capacity == 0 || recycled_.capacity == 0) return;
  recycled_ = {};
  NoteSizes();
  // A file that stays behind is removed at the next start.
  (void)RemoveSpare(files_, directory_, SpareName::kRecycled);
}

void SpareSegments::NoteSizes() {
  capacity_ = std::max(prepared_.capacity, recycled_.capacity);
  disk_bytes_ = prepared_.capacity + recycled_.capacity;
}

}  // namespace quorate::storage
