// Validates the commands and keys that clients send. The functions are thread-safe.
#pragma once

#include <cstddef>
#include <string_view>

#include "client/common/validation.h"

namespace quorate::wire {
class Command;
class Error;
}  // namespace quorate::wire

namespace quorate::server {

// Checks a client's command before it enters the log. Limits are enforced here, where they may
// change between releases, because all versions must apply a logged command identically. The errors
// are INVALID, TOO_LARGE and UNSUPPORTED. `encoded_bytes` is the size of the whole command.
Validation<wire::Error> ValidateCommand(const wire::Command& command, std::string_view encoded);
// Checks the length of a key, for reads as well as writes.
Validation<wire::Error> ValidateKey(std::string_view key);

}  // namespace quorate::server
