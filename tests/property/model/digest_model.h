// RangeCompare.digest, written from the wire contract and without the product's code.
#pragma once

#include <cstdint>
#include <initializer_list>

#include "storage/state/record.h"

namespace quorate::property {

// `digest` covers the keys before this one.
inline std::uint64_t DigestWith(std::uint64_t digest, const storage::RecordHead& head) {
  digest ^= 14695981039346656037ULL;
  for (const std::uint64_t number : {head.mod_index, head.deadline_us}) {
    for (int shift = 0; shift < 64; shift += 8) {
      digest = (digest ^ (number >> shift & 0xff)) * 1099511628211ULL;
    }
  }
  return digest;
}

}  // namespace quorate::property
