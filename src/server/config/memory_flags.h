// Turns --memory and the flags for single purposes into a plan, and applies it to the options.
#pragma once

#include "client/common/validation.h"
#include "src/server/config/options.h"

namespace quorate::server {

// The error concerns --memory, which is too small for the other flags.
Validation<> ApplyMemoryFlags(const memory::Sizes& sizes, ServerOptions& options);

}  // namespace quorate::server
