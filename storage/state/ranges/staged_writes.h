// The writes of a range transaction, which reach the state only if all its operations succeed.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "client/proto/wire.pb.h"
#include "storage/state/ranges/range_reader.h"
#include "storage/state/ranges/record_run.h"

namespace quorate::storage {

struct StagedWrite {
  std::optional<SharedRecord> previous{};
  std::optional<RecordHead> head{};             // nullopt for a deletion
  std::optional<std::string_view> new_value{};  // nullopt keeps the previous value
  std::unique_ptr<std::string> computed{};      // holds `new_value`, if the command does not
  std::size_t position = 0;                     // in the order of StagedWrites::Consume()

  void SetValue(std::string value) {
    computed = std::make_unique<std::string>(std::move(value));
    new_value = *computed;
  }
  // Keeps only the head of `previous`, if the write has a value of its own.
  void ReleasePrevious() {
    if (previous && new_value) previous->stored = {};
  }
  // Null if the key was absent, or if its record was released.
  const SharedRecord* whole_previous() const {
    return previous && !previous->stored.empty() ? &*previous : nullptr;
  }
  ValueView value() const {
    if (new_value) return ValueView(*new_value);
    return previous ? previous->view() : ValueView();
  }
};

// A key has at most one write, which combines all operations on it.
class StagedWrites {
 public:
  using Map = std::map<std::string, StagedWrite, std::less<>>;

  // These two return false, and change nothing, if the key already has a write.
  bool Add(std::string_view key, StagedWrite write);
  bool AddDeletion(std::string_view key, const RecordHead& head, ValueView value);
  // Returns null if the key has no write.
  StagedWrite* Find(std::string_view key) {
    IndexDeletions();
    const auto found = writes_.find(key);
    return found == writes_.end() ? nullptr : &found->second;
  }
  // Orders a write that Find() has just returned after all others.
  void MoveToEnd(StagedWrite& write) {
    QUORATE_ASSERT(deletions_.empty(), "no unindexed deletion follows a moved write");
    QUORATE_ASSERT(IsAtItsPosition(write), "a write knows its position in the order");
    in_order_.push_back(std::exchange(in_order_[write.position], writes_.end()));
    write.position = in_order_.size() - 1;
  }
  // False if no key of the range has a write, other than a deletion.
  bool MayHavePutIn(const wire::KeyRange& range) const;

  // Visits all records of the range in key order, as they will be after the writes.
  Checked<> ForEach(const RangeReader& reader, const wire::KeyRange& range, bool with_values,
                    const std::function<void(std::string_view key, const RecordHead& head,
                                             ValueView value)>& visit);

  // Visits the writes in the order in which they were added or moved. Each is freed after its
  // visit, so that a large transaction is not in memory twice. Deletions may go to either visitor.
  template <typename Visit>
  void Consume(const Visit& visit, const RecordRun::Visitor& visit_deletion) {
    for (const Map::iterator write : std::exchange(in_order_, {})) {
      if (write == writes_.end()) continue;
      visit(write->first, write->second);
      writes_.erase(write);
    }
    QUORATE_ASSERT(writes_.empty(), "every write has a position in the order");
    deletions_.Consume(visit_deletion);
  }

 private:
  bool IsAtItsPosition(const StagedWrite& write) const {
    return write.position < in_order_.size() && in_order_[write.position] != writes_.end() &&
           &in_order_[write.position]->second == &write;
  }
  bool Insert(std::string_view key, StagedWrite write);
  void IndexDeletions();

  Map writes_;
  // Has each write once, at its StagedWrite::position. A moved write leaves writes_.end() behind.
  std::vector<Map::iterator> in_order_;
  // The newest writes, if they are deletions. They enter the map only for a later operation.
  RecordRun deletions_;
};

}  // namespace quorate::storage
