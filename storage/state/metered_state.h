// Counts what a read visits, so that its user can be charged for it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/readable_state.h"

namespace quorate::storage {

struct ReadWork {
  std::uint64_t lookups = 0;  // point reads and seeks, which cost much more than a step
  std::uint64_t rows = 0;     // whether or not they are returned
  std::uint64_t bytes = 0;    // of their keys and values

  void AddRow(std::uint64_t row_bytes) {
    ++rows;
    bytes += row_bytes;
  }
};

// Forwards to `state`, and adds to `work`. Both must outlive it and its cursors. skip_limit.h
// counts the deleted rows, which no cursor shows.
class MeteredState final : public ReadableState {
 public:
  MeteredState(const ReadableState& state, ReadWork& work) : state_(state), work_(work) {}

  Result<std::optional<Record>> Get(std::string_view key) const override;
  Result<std::optional<std::string>> GetRow(std::string_view name) const override;
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override;

 private:
  const ReadableState& state_;
  ReadWork& work_;
};

}  // namespace quorate::storage
