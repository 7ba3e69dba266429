// The first false comparison of a command. It serves error messages and statistics, and is never
// stored, so it may change between releases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::storage {

struct FailedComparison {
  // A message shows fewer bytes of a key, and a short request must not cause a long reply.
  static constexpr std::size_t kMaxKeyBytes = 256;

  // The key at which it failed, or the start of its range if no single key decided it.
  std::string key;
  // A hash of the compared key, or of the start of the compared range.
  std::size_t subject = 0;
  // The index or version that the writer had read, and expected to be unchanged. It is 0 for all
  // other comparisons, such as those of a value or of absence.
  std::uint64_t expected = 0;
};

// Null for most commands, which then pay for no string.
using FailedComparisonPtr = std::shared_ptr<const FailedComparison>;

// Sets `first`, unless an earlier comparison has failed.
inline void NoteFailedComparison(FailedComparisonPtr& first, std::string_view compared,
                                 std::string_view key, std::uint64_t expected) {
  if (first != nullptr) return;
  first = std::make_shared<const FailedComparison>(
      FailedComparison{.key = std::string(key.substr(0, FailedComparison::kMaxKeyBytes)),
                       .subject = std::hash<std::string_view>()(compared),
                       .expected = expected});
}

}  // namespace quorate::storage
