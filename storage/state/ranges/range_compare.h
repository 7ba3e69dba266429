// The comparisons of transactions.
#pragma once

#include "client/proto/wire.pb.h"
#include "storage/state/failed_comparison.h"
#include "storage/state/ranges/range_reader.h"

namespace quorate::storage {

template <typename T>
bool Related(const T& present, wire::Compare::Relation relation, const T& given) {
  switch (relation) {
    case wire::Compare::EQUAL:
      return present == given;
    case wire::Compare::NOT_EQUAL:
      return present != given;
    case wire::Compare::LESS:
      return present < given;
    case wire::Compare::GREATER:
      return present > given;
    case wire::Compare::LESS_OR_EQUAL:
      return present <= given;
    case wire::Compare::GREATER_OR_EQUAL:
      return present >= given;
    default:
      return false;
  }
}

// Returns whether the comparison holds. It stops at the first key for which it does not. With
// `known_versions` (feature::kKnownVersions), it refuses with kNoHistory at a key whose version or
// create_index it needs and does not have. It notes a false comparison in `first_failure`.
Checked<bool> Evaluate(const wire::RangeCompare& compare, const RangeReader& reader,
                       bool known_versions, FailedComparisonPtr& first_failure);

}  // namespace quorate::storage
