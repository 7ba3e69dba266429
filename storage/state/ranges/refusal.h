// The result of a step that either a read error or a rule of the command can stop.
#pragma once

#include <cstdint>
#include <variant>

#include "base/result.h"
#include "storage/state/state_machine.h"

namespace quorate::storage {

// Every node refuses the command in the same way, whereas an Error is local to one node.
struct Refusal {
  Outcome outcome = Outcome::kRejected;
  std::uint64_t have = 0;  // as in Applied
};

// Forward() and QUORATE_RETURN_IF_ERROR pass on the failure of a Result or of a Checked.
template <typename T = void>
using Checked = std::expected<T, std::variant<Error, Refusal>>;

inline std::unexpected<Refusal> Refuse(Outcome outcome, std::uint64_t have = 0) {
  return std::unexpected(Refusal{outcome, have});
}

template <typename T>
std::unexpected<std::variant<Error, Refusal>> Forward(const Checked<T>& failed) {
  return std::unexpected(failed.error());
}

// Returns the refusal as a value. Its outcome is kDone if the step has succeeded.
template <typename T>
Result<Refusal> RefusalOf(const Checked<T>& step) {
  if (step) return Refusal{Outcome::kDone};
  if (const Error* const error = std::get_if<Error>(&step.error())) {
    return std::unexpected(*error);
  }
  return std::get<Refusal>(step.error());
}

}  // namespace quorate::storage
