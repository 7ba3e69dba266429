// An injected bug: the sweep overlooks the past versions that refer to a value.
#pragma once

namespace quorate::property {

// Affects all threads.
void SetEarlySweep(bool injected);

}  // namespace quorate::property
