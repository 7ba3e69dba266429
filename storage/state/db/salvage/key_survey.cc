#include "storage/state/db/salvage/key_survey.h"

#include <iterator>

#include "storage/state/db/salvage/salvage.h"

namespace quorate::storage {

void KeySurvey::EndAt(std::string_view key) {
  if (Reaches(key)) next_ = key;
}

void KeySurvey::Add(std::string_view key) {
  keys_.emplace(key);
  if (keys_.size() > SalvagedPage::kMaxKeys) EndAt(keys_.extract(std::prev(keys_.end())).value());
}

void KeySurvey::Lose(KeySet::Span span) {
  lost_.push_back(std::move(span));
  lost_ = KeySet(std::move(lost_), /*join=*/true).spans();
  if (lost_.size() <= SalvagedPage::kMaxLostRanges) return;
  EndAt(lost_.back().first);
  lost_.pop_back();
}

std::vector<KeySet::Span> KeySurvey::lost() const {
  std::vector<KeySet::Span> reached;
  for (const KeySet::Span& span : lost_) {
    if (!Reaches(span.first)) break;
    reached.push_back({span.first, Reaches(span.last) ? span.last : next_.value_or(range_.last)});
  }
  return reached;
}

}  // namespace quorate::storage
