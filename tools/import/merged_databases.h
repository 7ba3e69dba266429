// Finds the keys that several databases of a Redis dump share. They are unrelated, so one must not
// overwrite another.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <unordered_map>

namespace quorate::tools {

class MergedDatabases {
 public:
  // Records a key, and returns false if it has occurred in another database.
  bool Add(std::int64_t database, std::string_view key);

 private:
  // Most dumps have one database, which then needs only eight bytes for each key.
  std::optional<std::int64_t> first_;
  std::deque<std::size_t> first_hashes_;  // sorted once another database has occurred
  bool has_several_ = false;
  std::unordered_map<std::size_t, std::int64_t> later_;  // the database of each later key, by hash
};

}  // namespace quorate::tools
