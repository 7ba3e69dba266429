#include "tools/import/merged_databases.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace quorate::tools {

bool MergedDatabases::Add(std::int64_t database, std::string_view key) {
  const std::size_t hash = std::hash<std::string_view>()(key);
  if (!first_) first_ = database;
  if (!has_several_ && database == *first_) {
    first_hashes_.push_back(hash);
    return true;
  }
  if (!std::exchange(has_several_, true)) std::ranges::sort(first_hashes_);
  if (std::ranges::binary_search(first_hashes_, hash)) return database == *first_;
  return later_.try_emplace(hash, database).first->second == database;
}

}  // namespace quorate::tools
