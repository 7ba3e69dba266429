// The return type of functions that accept or reject input. A function that does nothing else has a
// name that starts with "Validate".
#pragma once

#include <expected>
#include <string>

namespace quorate {

// True if the input is valid. Otherwise error() is the reason: a message, or the layer's error
// type if the caller also needs an error code. storage::Status is Validation<storage::Error>.
template <typename Reason = std::string>
using Validation = std::expected<void, Reason>;

}  // namespace quorate
