// What a write concerns. The order of two writes matters only if their scopes overlap.
#pragma once

#include <string>
#include <vector>

#include "client/call/call.h"

namespace quorate::internal {

// The names are those of the keys that the write compares, reads or changes, and of its leases and
// its session. Each begins with one byte for its kind.
struct WriteScope {
  struct Span {
    std::string first;
    std::string last;  // exclusive, and never empty
  };

  std::vector<std::string> names;
  std::vector<Span> spans;
  bool stores = false;         // it may store a value, so a full database rejects it
  bool passes_freeze = false;  // a frozen cluster accepts it
};

// Parses the command, so a healthy client avoids this. A step has the scope of its RangeHold.
WriteScope ScopeOf(const Call& call);

// Whether a span of `ranges` overlaps a name or a span of `other`.
bool SpansOverlap(const WriteScope& ranges, const WriteScope& other);

}  // namespace quorate::internal
