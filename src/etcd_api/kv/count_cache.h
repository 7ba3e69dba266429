// Remembers how many keys some ranges had at a revision. Every page of a list reports the number of
// remaining keys, which would otherwise be counted again each time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "quorate/read.h"

namespace quorate::etcd_api::kv {

// It is shared by all users. A count is used only after the user has read a page of its range.
class CountCache {
 public:
  // Several thousand counts with ordinary keys. A forgotten range is only counted again.
  static constexpr std::size_t kMaxBytes = std::size_t{2} << 20;

  // The keys from `first` to the end of a range.
  struct Tail {
    std::string first;
    std::uint64_t count = 0;
  };

  // Returns the longest known tail of the range, which may be all of it.
  std::optional<Tail> FindTail(std::uint64_t revision, const Range& range) const;
  // Forgets the oldest counts if the cache is full.
  void Add(std::uint64_t revision, const Range& range, std::uint64_t count);

 private:
  using Key = std::tuple<std::uint64_t, std::string, std::string>;  // revision, last, first
  using Counts = std::map<Key, std::uint64_t, std::less<>>;

  static std::size_t BytesOf(const Key& key);

  Counts counts_;
  std::deque<Counts::iterator> oldest_first_;
  std::size_t bytes_ = 0;
};

}  // namespace quorate::etcd_api::kv
