// The separate values that a replica check has passed in key order. It hashes them later, in stored
// order, which needs far fewer disk operations. Dead values are never examined.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "storage/state/state_digest.h"
#include "storage/state/values/spilling_queue.h"
#include "storage/state/values/value_reference.h"

namespace quorate::storage {

class UnhashedValues {
 public:
  // Returns the whole record that a key or past row refers to.
  using Resolver =
      std::function<Result<std::string>(Family, std::string_view name, const ValueReference&)>;

  // `directory` may get a temporary file.
  UnhashedValues(Resolver resolve, std::string directory);

  bool empty() const { return queue_.empty(); }
  // All values must be hashed before the next one is added.
  bool full() const { return queue_.full(); }
  // `entry` is the holder's name in the digest.
  void Add(std::string_view entry, const ValueReference& reference);
  // Hashes values until about `bytes` have been hashed or loaded from the disk.
  Status HashSome(std::uint64_t bytes, DigestBuilder& builder);
  // The bytes that large reads have loaded beyond the hashed ones.
  std::uint64_t excess_bytes() const { return excess_bytes_; }

 private:
  Status HashNext(DigestBuilder& builder);

  const Resolver resolve_;
  SpillingQueue queue_;  // of: mod_index | entry | reference | size of the reference u8
  std::uint64_t excess_bytes_ = 0;
};

}  // namespace quorate::storage
