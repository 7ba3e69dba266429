// The client of Quorate's own tools for transfers whose size the user did not choose. It is not
// part of the public API.
#pragma once

#include <cstdint>

#include "quorate/client.h"

namespace quorate {

// What Options::timeout limits. A call's own timeout always limits its total time.
enum class TimeoutScope : std::uint8_t { kTotalTime, kTimeWithoutProgress };

class BulkClient : public Client {
 public:
  BulkClient(Options options, TimeoutScope scope);
};

}  // namespace quorate
