// Buffers the writes of a few commands until they are added to the memtable together.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/state/db/memtable_layers.h"
#include "storage/state/key_space.h"

namespace quorate::storage {

// Reads see the buffered writes first and then the state. Applier thread only.
class ChangeSet final : public KeySpace {
 public:
  explicit ChangeSet(const ReadableState& state) : state_(state) {}

  Result<std::optional<Record>> Get(std::string_view key) const override {
    return GetShared(key, /*with_value=*/true).transform(CopyRecord);
  }
  Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                bool with_value) const override;
  Result<std::optional<SharedRecord>> GetHead(std::string_view key) const override;
  Result<std::optional<std::string>> GetRow(std::string_view name) const override;
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override;
  void Put(std::string_view key, const RecordHead& head, std::string_view value) override;
  void Delete(std::string_view key) override;
  void PutRow(std::string_view name, std::string_view value) override;
  void DeleteRow(std::string_view name) override;
  void PutShared(std::string_view key, const SharedRecord& record) override;
  void PutPastRow(std::string_view name, const SharedRecord& record, bool share) override;

  // While a sink is set, a buffer that exceeds a few MiB or thousands of changes is passed to it
  // and emptied, and after that each few hundred changes. The sink must add the changes to the
  // state. Requires that no key is preloaded.
  using Sink = std::function<void(std::span<const StoredChange>)>;
  void SetOverflowSink(Sink sink) { overflow_sink_ = std::move(sink); }

  // Reads `key` if that needs no disk access, so that GetShared() can neither wait nor fail for it.
  // Returns the bytes that it has read, or nullopt if the key was not loaded. The text of `key`
  // must stay valid until DropPreloaded() or Clear().
  std::optional<std::size_t> Preload(std::string_view key, bool with_value);
  void DropPreloaded() { preloaded_.clear(); }

  // The buffered changes, oldest first.
  std::span<const StoredChange> changes() const { return {changes_.data(), count_}; }
  // The size of the stored values and the deleted names, including those that have overflowed.
  std::size_t bytes() const { return bytes_; }
  void Clear();

 private:
  // Maps the names of one family to their newest change. Writes do not update it. Only cursors and
  // reads from a long buffer do, so most commands never pay for it.
  struct SortedChanges {
    std::map<std::string, std::size_t, std::less<>> newest;
    std::size_t covered = 0;  // the number of changes that it reflects
  };

  StoredChange& Add(Family family, std::string_view key);
  void SetValue(StoredChange& change, std::string_view head, std::string_view tail);
  void ShareValue(StoredChange& change, const Bytes& stored);
  void EmptyBuffer();
  const SortedChanges& Sorted(Family family) const;
  // Returns null if the name has no buffered change.
  const StoredChange* FindChange(Family family, std::string_view name) const;

  const ReadableState& state_;
  std::vector<StoredChange> changes_;  // elements from count_ on are kept to reuse their memory
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
  std::size_t buffer_bytes_ = 0;  // the memory of changes()
  Sink overflow_sink_;
  bool overflowed_ = false;
  mutable std::array<SortedChanges, 2> sorted_;  // by family
  std::vector<std::pair<std::string_view, std::optional<SharedRecord>>> preloaded_;
};

}  // namespace quorate::storage
