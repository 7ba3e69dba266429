// Members' hashes of one range of the replicated state, and where they differ. The form of a digest
// is described in storage/state/state_digest.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "quorate/administration.h"
#include "src/format/replies.h"

namespace quorate::tools::verify {

struct Bucket {
  std::string last;
  int rank = 0;
  std::uint64_t hash = 0;
};

struct Digest {
  std::uint64_t hash = 0;
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  int level = 0;
  std::vector<Bucket> buckets{};
};

// By member id.
using Digests = std::map<std::uint64_t, Digest>;

struct Difference {
  std::string name;                                              // as in StateRange
  std::map<std::uint64_t, std::optional<std::uint64_t>> hashes;  // by member, nullopt if absent
};

// Parses a finished "verify/INDEX" document. Returns nullopt if it is malformed.
std::optional<Digest> ParseDigest(const Json& document);
// 16 hexadecimal digits.
std::string HashText(std::uint64_t hash);

bool AllEqual(const Digests& digests);
// The members that disagree with the largest group, or all members if there is a tie.
std::vector<std::uint64_t> DifferingMembers(const Digests& digests);

// Whether the digests list every entry, so that DifferingEntries() can be used.
bool ListEveryEntry(const Digests& digests);
// Sorted by name.
std::vector<Difference> DifferingEntries(const Digests& digests);
// Small parts of `range`, in order, that together contain every difference.
std::vector<StateRange> SuspectRanges(const Digests& digests, const StateRange& range);

}  // namespace quorate::tools::verify
