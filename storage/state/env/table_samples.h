// A small random sample of the entries of a RocksDB table, stored in the table's properties.
// Looking the sampled keys up shows how much of the table is garbage, and where.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace rocksdb {
class TablePropertiesCollectorFactory;
}

namespace quorate::storage {

// Sorts before RocksDB's own properties, which must stay at the end of the file (kTableEndBytes).
inline constexpr char kSamplesProperty[] = "quorate.samples";

// Represents a run of consecutive entries.
struct Sample {
  enum class State : std::uint8_t { kLive, kOverwritten, kDeleted };

  std::string key;
  std::uint64_t weight = 0;  // the total EntryWeight() of the run
  std::uint32_t value_bytes = 0;
  std::uint32_t fingerprint = 0;  // of the value
  State state = State::kLive;     // a tombstone is kDeleted from the start
};

// What an entry costs to store, scan and compact: its bytes plus a fixed amount.
constexpr std::uint64_t EntryWeight(std::size_t bytes) {
  return bytes + 64;
}

// A checksum that tells two versions of a key apart, since each record starts with its write's
// index.
std::uint32_t Fingerprint(std::string_view value);

// Picks at most 64 samples, with at most about 64 KiB of keys. An entry is picked with a
// probability proportional to its weight, so a few large values among many small ones are seen. Not
// thread-safe.
class Sampler {
 public:
  // Entries must be added in key order. A tombstone has no value.
  void Add(std::string_view key, std::optional<std::string_view> value);
  // Merges neighbouring samples until at most `count` are left, which must be positive.
  static std::vector<Sample> Thin(std::vector<Sample> samples, std::size_t count);
  const std::vector<Sample>& samples() const { return samples_; }

 private:
  void StartRun();
  void MergePairs();
  bool Picks(std::uint64_t weight, std::uint64_t total);

  std::vector<Sample> samples_;
  std::uint64_t run_weight_ = 4 << 10;
  std::minstd_rand random_;  // a fixed seed: equal tables get equal samples
};

std::string EncodeSamples(const std::vector<Sample>& samples);
// Returns nullopt if the encoding is truncated.
std::optional<std::vector<Sample>> DecodeSamples(std::string_view encoded);

// Adds kSamplesProperty to every table that RocksDB writes.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewSampleCollectorFactory();

}  // namespace quorate::storage
