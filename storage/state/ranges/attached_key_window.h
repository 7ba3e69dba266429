// Overlaps the lookups of the keys that are attached to leases or sessions. Those keys may lie
// anywhere, so each lookup could otherwise wait for the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/state/env/overlapped_reads.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

// It affects neither results nor counted work. For one thread.
class AttachedKeyWindow {
 public:
  // Returns the name of the row that attaches `key` to a lease or session. It ends with the key.
  using RowName = std::string (*)(std::uint64_t id, std::string_view key);

  // A caller that visits several leases or sessions passes their `ids`, in that order.
  AttachedKeyWindow(const ReadableState& state, RowName row_name,
                    std::vector<std::uint64_t> ids = {})
      : state_(state.Uncounted()), row_name_(row_name), ids_(std::move(ids)) {}

  // Returns read(), which looks up the `key` that is attached to `id`.
  template <typename ReadOne>
  auto Read(std::uint64_t id, std::string_view key, const ReadOne& read) {
    return window_.Read([&](std::size_t count) { return LoadFrom(id, key, count); }, read);
  }

 private:
  std::size_t LoadFrom(std::uint64_t id, std::string_view key, std::size_t count) const;
  std::vector<std::string> RowsFrom(std::uint64_t id, std::string_view key, std::size_t max) const;

  const ReadableState& state_;
  const RowName row_name_;
  const std::vector<std::uint64_t> ids_;
  ReadWindow window_;
};

// Reads a record without its separate value, for OverlapReads(). Returns the bytes that it got.
std::size_t TouchHead(const ReadableState& state, std::string_view key);

}  // namespace quorate::storage
