// The first pass over etcd's data. It writes nothing, and finds all that cannot be converted.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/convert/access_rows.h"
#include "tools/convert/input.h"

namespace quorate::convert {

struct Survey {
  raft::Position position;  // etcd's revision and term. A restore starts above both
  std::uint64_t floor = 1;  // the changes from this revision on become history
  std::vector<EtcdLease> leases;
  AccessRows access;
  std::vector<std::string> problems;  // any of these prevents the conversion
  std::vector<std::string> warnings;
};

// With `accept_corrupt`, a CORRUPT alarm is only a warning.
Result<Survey> SurveyInput(const Input& input, bool accept_corrupt, bool verbose);

// Whether the change is within Quorate's limits for keys and values.
bool FitsLimits(const EtcdChange& change);
// Escapes and shortens a key for a message.
std::string QuoteKey(std::string_view key);

}  // namespace quorate::convert
