// Deleting a range of keys, at one index or in bounded steps.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/common/command.h"

namespace quorate::tools {

struct DeleteRangeArguments {
  std::optional<std::string> prefix;
  std::optional<std::string> from;
  std::optional<std::string> to;
  std::uint32_t step = 0;  // 0 if it was not given
  bool yes = false;

  bool asked() const { return prefix || from || to; }
};

// --prefix, --from, --to, --step, --yes; all of them instead of `key`.
void AddRangeOptions(Syntax command, Argument key, DeleteRangeArguments& arguments);

// `key` is what was given as one, which must be nothing.
ExitCode DeleteRange(const Settings& settings, Interrupt& interrupt, const std::string& key,
                     const DeleteRangeArguments& arguments, const WriteOptions& options);

}  // namespace quorate::tools
