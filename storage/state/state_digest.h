// The result of a Verify command: a hash of the replicated state, with enough detail to narrow a
// difference between two replicas down to a small range.
//
// The state is one ordered list of entries. An entry's name is 'k' and a key, or 'r' and the name
// of a row (key_space.h). Replicas of different releases compare these hashes, so the algorithm
// changes only with a feature version.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.h"

namespace quorate::storage {

inline constexpr char kKeyEntry = 'k';
inline constexpr char kRowEntry = 'r';

// Each entry has a rank: the number of trailing zero bits in the hash of its name. A bucket ends
// with each entry whose rank is at least the digest's level, so replicas choose the same boundaries
// even if one of them lacks entries. At level 0 every entry is a bucket.
struct DigestBucket {
  std::string last;        // the name of its last entry
  int rank = 0;            // of that entry
  std::uint64_t hash = 0;  // the sum of its entries' hashes
};

struct StateDigest {
  enum class Progress : std::uint8_t { kRunning, kDone, kFailed };

  raft::Index index = 0;  // of the Verify command
  std::string first{};    // the range of names [first, last); empty means unbounded
  std::string last{};
  Progress progress = Progress::kRunning;
  std::string error{};  // set if progress is kFailed
  // While it is running, these describe the part that has been read.
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  std::uint64_t hash = 0;  // the sum of all entries' hashes, also of those after the last bucket
  int level = 0;
  std::vector<DigestBucket> buckets{};

  bool whole_state() const { return first.empty() && last.empty(); }
};

// An immutable list of recent digests, oldest first.
struct StateDigests {
  std::vector<std::shared_ptr<const StateDigest>> all;
};

// A digest's level is raised whenever it would have more buckets than this.
inline constexpr std::size_t kMaxDigestBuckets = 256;

// Computes a StateDigest incrementally. Not thread-safe.
class DigestBuilder {
 public:
  DigestBuilder(raft::Index index, std::string first, std::string last);

  // Entries are added in the order of their names.
  void Add(std::string_view name, std::string_view value);
  // These two split Add(). The value may follow at any later time.
  void AddName(std::string_view name);
  void AddValue(std::string_view name, std::string_view value);
  const StateDigest& digest() const { return digest_; }

 private:
  std::uint64_t HashOfName(std::string_view name) const;
  std::uint64_t CountValue(std::uint64_t name_hash, std::string_view value);
  void CountName(std::uint64_t name_hash, std::string_view name);
  void RaiseLevel();

  StateDigest digest_;
  std::uint64_t open_hash_ = 0;  // of the entries after the last bucket
};

}  // namespace quorate::storage
