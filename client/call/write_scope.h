// What a write concerns. The order of two writes matters only if their scopes overlap.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/call/call.h"

namespace quorate::internal {

// A leader tends to reject all writes of one kind or none.
struct WriteKind {
  std::string_view operation{};
  bool stores = false;        // it may store a value, so a full database rejects it
  bool deduplicated = false;  // the cluster stores its result
  // These two rise by one for each factor of eight. A long timeout tells bulk work apart.
  int size = 0;
  int timeout = 0;

  bool operator==(const WriteKind&) const = default;
};

struct WriteScope {
  struct Span {
    std::string first;
    std::string last;  // exclusive, and above `first`
  };

  // They cover the keys that the write compares, reads or changes, its leases and its session.
  std::vector<Span> spans{};
  WriteKind kind{};
  bool passes_freeze = false;  // a frozen cluster accepts it
};

// Parses the command, so a healthy client avoids this. A step has the scope of its RangeHold.
WriteScope ScopeOf(const Call& call);

}  // namespace quorate::internal
