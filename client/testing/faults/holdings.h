// Follows the holders of each lock, election and leased key through one run.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/testing/faults/call_log.h"
#include "client/testing/faults/holder.h"

namespace quorate::testing::internal {

// Not thread-safe.
class Holdings {
 public:
  // `name` is the holder's key, or the prefix of its queue.
  void Observe(const std::string& name, const Holder& holder);
  // Marks all that its session or lease holds.
  void OnPaused(const Holder& holder);
  std::vector<Holding> List() const;

 private:
  struct Entry {
    Holding holding;
    Holder latest;
  };

  std::map<std::string, Entry> entries_;
};

}  // namespace quorate::testing::internal
