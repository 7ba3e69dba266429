#include "src/etcd_api/kv/prefetched_keys.h"

#include <algorithm>
#include <utility>

namespace quorate::etcd_api::kv {

void PrefetchedKeys::Replace(std::uint64_t revision, const std::vector<std::string>& keys,
                             std::vector<Item> items) {
  revision_ = revision;
  records_.clear();
  std::map<std::string, std::optional<Item>> found;
  for (Item& item : items) {
    std::optional<Item>& record = found[item.key];
    record = std::move(item);
  }
  std::size_t total = 0;
  for (const std::string& key : keys) {
    if (records_.contains(key)) continue;
    std::optional<Item>& record = found[key];
    const std::size_t bytes = key.size() + (record ? record->value.size() : 0);
    NoteRecord(bytes);
    total += bytes;
    if (total <= kMaxBytes) records_.emplace(key, std::move(record));
  }
}

const std::optional<Item>* PrefetchedKeys::Find(const std::string& key,
                                                std::uint64_t revision) const {
  const auto found = records_.find(key);
  return found != records_.end() && revision == revision_ ? &found->second : nullptr;
}

void PrefetchedKeys::NoteRecord(std::size_t bytes) {
  largest_bytes_ = std::max({largest_bytes_, bytes, kMinRecordBytes});
}

std::size_t PrefetchedKeys::BatchSize() const {
  return largest_bytes_ == 0 ? 0 : kMaxBytes / largest_bytes_;
}

}  // namespace quorate::etcd_api::kv
