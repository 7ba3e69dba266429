#include "storage/state/global/notice_board.h"

#include "base/bytes.h"
#include "base/situation.h"
#include "raft/injected_bugs.h"

namespace quorate::storage {

GlobalSettings::GlobalSettings(std::vector<std::string> sorted_prefixes, raft::Duration write_wait)
    : prefixes(std::move(sorted_prefixes)),
      wait(prefixes.empty() ? raft::Duration(0) : write_wait) {
  std::vector<KeySet::Span> spans;
  spans.reserve(prefixes.size());
  for (const std::string& prefix : prefixes) spans.push_back({prefix, PrefixEnd(prefix)});
  keys = KeySet(std::move(spans), /*join=*/true);
}

void NoticeBoard::Update(std::shared_ptr<const GlobalSettings> settings,
                         std::span<const Change> changes) {
  const MutexLock lock(mutex_);
  for (const auto& [index, keys] : changes) keys != nullptr ? Open(index, keys) : Close(index);
  settings_ = settings->prefixes.empty() ? nullptr : std::move(settings);
  has_prefixes_.store(settings_ != nullptr, std::memory_order_release);
}

void NoticeBoard::Open(raft::Index index, std::shared_ptr<const KeySet> keys) {
  const RangeIndex::Id first_id = next_id_;
  for (const KeySet::Span& span : keys->spans()) {
    announced_.Insert(next_id_++, span.first, span.last);
  }
  notices_[index] = {std::move(keys), first_id};
}

void NoticeBoard::Close(raft::Index index) {
  const auto notice = notices_.extract(index);
  RangeIndex::Id id = notice.mapped().first_id;
  for (const KeySet::Span& span : notice.mapped().keys->spans()) announced_.Erase(id++, span.first);
}

std::shared_ptr<const GlobalSettings> NoticeBoard::settings() const {
  if (!has_prefixes_.load(std::memory_order_acquire)) return nullptr;
  const MutexLock lock(mutex_);
  return settings_;
}

std::size_t NoticeBoard::open_notices() const {
  const MutexLock lock(mutex_);
  return notices_.size();
}

Locality NoticeBoard::Judge(std::span<const KeySet::Span> spans,
                            std::optional<raft::Duration> age) const {
  const MutexLock lock(mutex_);
  if (settings_ == nullptr) return Locality::kNoPrefix;
  for (const KeySet::Span& span : spans) {
    if (!settings_->keys.Contains(span.first, span.last)) return Locality::kNoPrefix;
  }
  QUORATE_INJECTED_BUG(kLocalAtAnyAge) age = raft::Duration(0);
  QUORATE_SITUATION_IF("local-read-old-anchor", !age || *age > settings_->wait);
  if (!age || *age > settings_->wait) return Locality::kOldAnchor;
  QUORATE_INJECTED_BUG(kIgnoredNotice) return Locality::kLocal;
  for (const KeySet::Span& span : spans) {
    QUORATE_SITUATION_IF("local-read-under-notice", announced_.Overlaps(span.first, span.last));
    if (announced_.Overlaps(span.first, span.last)) return Locality::kOpenNotice;
  }
  return Locality::kLocal;
}

}  // namespace quorate::storage
