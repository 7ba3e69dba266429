// The output of a range delete: the previous values of each batch, if requested, and the result.
#pragma once

#include <span>
#include <string>

#include "tools/common/output.h"

namespace quorate::tools {

// With --json, the output is one object, whose `previous_items` are written batch by batch.
class DeleteOutput {
 public:
  DeleteOutput(const Settings& settings, bool with_previous);

  // Returns false if stdout has failed. The items are then printed on stderr.
  bool PrintPrevious(std::span<const Item> items);
  // Completes the object with the fields of `result`, which has at least one.
  void PrintResult(const Json& result) const;

 private:
  const Settings& settings_;
  const bool with_previous_;
  bool has_items_ = false;
};

// Prints `reason` and the items on stderr, as a last resort for values that may exist nowhere else.
void RescueItems(const std::string& reason, std::span<const Item> items);

}  // namespace quorate::tools
