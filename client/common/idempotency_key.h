// The idempotency keys of an operation that takes several writes.
#pragma once

#include <cstdint>
#include <string>

#include "client/common/fnv.h"

namespace quorate {

// A repeat of the operation passes through the stored results of its steps, and continues where the
// first attempt stopped. Steps count from 0. The zero byte keeps these keys apart from users' keys.
inline std::string IdempotencyKeyOfStep(const std::string& key, std::uint64_t step) {
  if (key.empty() || step == 0) return key;
  return std::to_string(Fnv1a64(key)) + '\0' + std::to_string(step);
}

}  // namespace quorate
