// Keeps an exception in a diagnostic report from ending the node.
#pragma once

#include <exception>
#include <string>

#include "client/common/validation.h"

namespace quorate::server {

// Calls `build`, and returns a message for the caller of the route if it throws. `build` must not
// change replicated state, because the node continues afterwards.
template <typename Build>
Validation<> TryReport(const Build& build) {
  try {
    build();
    return {};
  } catch (const std::exception& error) {
    return std::unexpected(std::string("this node cannot build the report: ") + error.what());
  }
}

}  // namespace quorate::server
