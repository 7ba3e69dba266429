#include "storage/state/state_digest.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/siphash.h"

namespace quorate::storage {

DigestBuilder::DigestBuilder(raft::Index index, std::string first, std::string last)
    : digest_{.index = index, .first = std::move(first), .last = std::move(last)} {}

void DigestBuilder::Add(std::string_view name, std::string_view value) {
  const std::uint64_t name_hash = HashOfName(name);
  open_hash_ += CountValue(name_hash, value);
  CountName(name_hash, name);
}

void DigestBuilder::AddName(std::string_view name) {
  CountName(HashOfName(name), name);
}

void DigestBuilder::AddValue(std::string_view name, std::string_view value) {
  const auto bucket = std::ranges::partition_point(
      digest_.buckets, [name](const DigestBucket& one) { return one.last < name; });
  std::uint64_t& sum = bucket == digest_.buckets.end() ? open_hash_ : bucket->hash;
  sum += CountValue(HashOfName(name), value);
}

// The command's index is the hash key, so each check draws new bucket boundaries.
std::uint64_t DigestBuilder::HashOfName(std::string_view name) const {
  return SipHash({digest_.index, 0}, name);
}

// Returns the entry's hash, which the caller adds to its bucket.
std::uint64_t DigestBuilder::CountValue(std::uint64_t name_hash, std::string_view value) {
  const std::uint64_t hash = SipHash({digest_.index, name_hash}, value);
  digest_.bytes += value.size();
  digest_.hash += hash;
  return hash;
}

void DigestBuilder::CountName(std::uint64_t name_hash, std::string_view name) {
  ++digest_.entries;
  digest_.bytes += name.size();
  const int rank = std::countr_zero(name_hash);
  if (rank < digest_.level) return;
  digest_.buckets.push_back({std::string(name), rank, std::exchange(open_hash_, 0)});
  while (digest_.buckets.size() > kMaxDigestBuckets) RaiseLevel();
}

void DigestBuilder::RaiseLevel() {
  ++digest_.level;
  std::vector<DigestBucket> merged;
  std::uint64_t hash = 0;
  for (DigestBucket& bucket : digest_.buckets) {
    hash += bucket.hash;
    if (bucket.rank < digest_.level) continue;
    merged.push_back({std::move(bucket.last), bucket.rank, std::exchange(hash, 0)});
  }
  open_hash_ += hash;
  digest_.buckets = std::move(merged);
}

}  // namespace quorate::storage
