// Lets a range read select its records first, and then read only their separate values.
#pragma once

#include "client/proto/wire.pb.h"
#include "storage/state/ranges/range_selector.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

// False if the read uses no values, or if the heads may show that it needs only some of them.
bool ScansValues(const wire::RangeRead& read);

// Reads the values that the scan has left unread. Their sizes have already been counted and paid
// for, so these reads are neither counted nor priced.
Status ReadSelectedValues(const ReadableState& state, const wire::RangeRead& read,
                          RangeSelection& selection);

}  // namespace quorate::storage
