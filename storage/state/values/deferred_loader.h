// Reads deferred values from their column family.
#pragma once

#include "storage/state/env/corruption_record.h"
#include "storage/state/values/deferred_values.h"
#include "storage/state/values/value_store.h"

namespace quorate::storage {

// A DeferredValues::Loader. It only notes corruption, because the state may no longer need the
// value.
void LoadDeferredValues(const ValueStore& store, const DeferredValue::List& values,
                        CorruptionRecord& corruption);

}  // namespace quorate::storage
