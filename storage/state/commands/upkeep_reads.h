// Reads what the leader's own commands would read, and changes nothing. The leader uses this to
// learn whether it can apply such a command, before the command enters the log.
//
// Other commands may be applied in between, and the clock advances. These functions therefore read
// as far as a command can reach, and not only what is due.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/ranges/attached_key_window.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

struct ReadableSteps {
  std::size_t steps = 0;
  Status status{};  // why there are no more
};

// Finds how many of the next `steps` MaintainHistory commands can read their rows.
ReadableSteps ReadHistorySteps(const ReadableState& state, std::size_t steps);

struct AttachedKeysRead {
  std::size_t rows = 0;
  std::size_t bytes = 0;
  std::optional<std::string> next_key{};  // where to continue, also after an error
  Status status{};
};

// Reads up to `max_keys` keys of a lease or session, from the key `first` on. Like their deletion,
// it needs no separate value.
AttachedKeysRead ReadAttachedKeys(const ReadableState& state, AttachedKeyWindow::RowName row_name,
                                  std::uint64_t id, std::string_view first, std::size_t max_keys);

}  // namespace quorate::storage
