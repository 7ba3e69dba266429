// The operations that each model supports. A model cannot check a history that contains others.
#pragma once

#include <expected>
#include <string>

#include "jepsen/check/history/history.h"

namespace quorate::check {

// Rejects a history with an operation that its model does not support. The error describes the
// first such operation and suggests another model. The return type is Validation<>, spelled out
// because the checkers include no code of the store.
std::expected<void, std::string> ValidateOperations(const History& history);

}  // namespace quorate::check
