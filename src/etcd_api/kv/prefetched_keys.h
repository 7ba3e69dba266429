// The single keys that a transaction has read ahead with one multi-get, whose disk reads overlap.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "quorate/read.h"

namespace quorate::etcd_api::kv {

class PrefetchedKeys {
 public:
  // Replaces all keys by the first of `keys` whose records fit. `items` has those that exist.
  void Replace(std::uint64_t revision, const std::vector<std::string>& keys,
               std::vector<Item> items);
  // Returns null if the key must be read. Otherwise the result says whether the key exists.
  const std::optional<Item>* Find(const std::string& key, std::uint64_t revision) const;

  // Reports the size of a key and its value.
  void NoteRecord(std::size_t bytes);
  // The number of keys whose records will probably fit. It is 0 until a size is known.
  std::size_t BatchSize() const;
  void StopBatches() { NoteRecord(kMaxBytes); }

 private:
  // No memory account pays for the records.
  static constexpr std::size_t kMaxBytes = 64 << 10;
  // A shorter record counts with this size, which covers its place in the map.
  static constexpr std::size_t kMinRecordBytes = 512;

  std::uint64_t revision_ = 0;
  std::map<std::string, std::optional<Item>> records_;
  std::size_t largest_bytes_ = 0;
};

}  // namespace quorate::etcd_api::kv
