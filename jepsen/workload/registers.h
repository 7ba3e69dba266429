// What can be done to a register.
#pragma once

#include <string>
#include <unordered_map>

#include "jepsen/workload/keys.h"
#include "jepsen/workload/worker.h"

namespace quorate::workload {

// What a compare-and-set may expect: what was written to a key last, as far as anybody knows.
class LastWritten {
 public:
  struct Value {
    std::string text;  // meaningless if the key was deleted
    std::uint64_t revision = 0;
    bool present = false;
  };

  void Note(const std::string& key, Value value);
  Value Of(const std::string& key) const;

 private:
  std::unordered_map<std::string, Value> values_;
};

// A write that `swaps` returns the previous value, and is recorded as a compare-and-set of that.
awaitable<void> Write(Worker& worker, std::string key, LastWritten& last, bool swaps = false);
awaitable<void> Delete(Worker& worker, std::string key, LastWritten& last);
// Of the value written last, mostly, so that it mostly succeeds.
awaitable<void> CompareAndSet(Worker& worker, std::string key, LastWritten& last);
// Client::Update(), recorded as the compare-and-set of its last attempt.
awaitable<void> Update(Worker& worker, std::string key, LastWritten& last);

}  // namespace quorate::workload
