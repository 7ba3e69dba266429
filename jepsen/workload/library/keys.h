// The keys of the workload `library`. Those under lib/ have history.
#pragma once

#include <array>
#include <string>

#include "quorate/read.h"

namespace quorate::library {

inline constexpr const char* kData = "lib/data/";        // contended by all writers
inline constexpr const char* kHeld = "lib/held/";        // attached to a session or a lease
inline constexpr const char* kLarge = "lib/large/";      // for writes that watches receive in parts
inline constexpr const char* kPrivate = "lib/private/";  // each with one writer
inline constexpr const char* kTail = "lib/tail/";        // the last keys with history
inline constexpr const char* kLock = "lib/held/lock";
inline constexpr const char* kElection = "lib/held/election";
inline constexpr const char* kBallast = "library-ballast";
inline constexpr const char* kUnversioned = "library-unversioned/";  // each with one writer
inline constexpr const char* kSteps = "library-steps/";              // deleted in steps
inline constexpr const char* kHandovers = "library-handovers/";      // locks with one waiter each

// Under kData, in order. Some keys extend others, or directly follow a group of a listing.
inline constexpr std::array kDataNames = {"a",     "a/1",   "a/1/x", "a/2", "a0",  "b/1",
                                          "b/1/x", "b/1/y", "b/2",   "c",   "c/1", "c/2",
                                          "c/3",   "d",     "d1",    "e/1"};

inline std::string ProclaimedKey() {
  return std::string(kElection) + '\0' + "lock/value";
}

// Holds the keys of kData, but begins outside the history's prefix. A watch of it depends on the
// changes in the nodes' memory, and fails with kCompacted when it falls behind.
inline Range VolatileDataRange() {
  return {"lib", Range::Prefix(kData).last};
}

// Holds the keys of kTail, but ends outside the history's prefix. A scan of it that has lost its
// cursor can continue only if the rest is unchanged.
inline Range VolatileTailRange() {
  return {kTail, "lib1"};
}

}  // namespace quorate::library
