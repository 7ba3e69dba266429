// Output together with the memory that was reserved for it.
#pragma once

#include "src/memory/account.h"

namespace quorate::memory {

// A transport takes over the charge, corrects it to the real size, and never refuses the bytes.
// Output of a few kilobytes needs no reservation, because the memory of its request includes it.
template <typename Bytes>
struct Payload {
  Bytes bytes{};
  Charge reserved{};
};

}  // namespace quorate::memory
