#include "storage/state/skip_limit.h"

#include <utility>

namespace quorate::storage {
namespace {

SkipLimit*& SkipLimitOfThread() {
  thread_local SkipLimit* limit = nullptr;
  return limit;
}

}  // namespace

SkipLimit::SkipLimit(std::size_t max_per_cursor, KeyOrder order)
    : outer_(std::exchange(SkipLimitOfThread(), this)),
      max_per_cursor_(max_per_cursor),
      order_(order) {}

SkipLimit::~SkipLimit() {
  SkipLimitOfThread() = outer_;
  if (outer_ != nullptr) outer_->Count(skipped_);
}

SkipLimit* SkipLimit::Current() {
  return SkipLimitOfThread();
}

std::optional<std::string> SkipLimit::TakeStop(Family family) {
  return std::exchange(stops_[static_cast<std::size_t>(family)], std::nullopt);
}

void SkipLimit::StopAt(Family family, std::string_view name) {
  std::optional<std::string>& stop = stops_[static_cast<std::size_t>(family)];
  if (!stop || order_.Precedes(name, *stop)) stop = name;
}

}  // namespace quorate::storage
