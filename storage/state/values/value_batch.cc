#include "storage/state/values/value_batch.h"

#include <algorithm>

#include "storage/state/env/overlapped_reads.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/history/scanned_index.h"

namespace quorate::storage {
namespace {

// A batch has fewer values if they are longer than this, including the rows between them.
constexpr std::size_t kBatchBytesPerValue = 32 << 10;
// Stepping over a row takes about as long as reading this many bytes.
constexpr std::size_t kBatchBytesPerRow = 512;

}  // namespace

void ValueBatch::Add(std::string_view name, std::size_t bytes,
                     const std::optional<ValueReference>& reference) {
  bytes_ += kBatchBytesPerRow + name.size() + bytes;
  if (!reference) return;
  std::string key(name);
  const auto replaced_at = family_ == Family::kRows ? ParsePastRow(name, key) : std::nullopt;
  if (!ScannedIndex::Needs(reference->mod_index, replaced_at)) return;
  names_.push_back(ValueName{reference->mod_index, key}.Encode());
  bytes_ += reference->value_bytes;
}

bool ValueBatch::full() const {
  return names_.size() >= max_values_ || bytes_ >= max_values_ * kBatchBytesPerValue;
}

// In stored order, the kernel can merge the requests for neighbours.
std::size_t ValueBatch::Load(const ValueStore& store) {
  std::ranges::sort(names_);
  OverlapReads(names_.size(), [&](std::size_t number) { return store.Touch(names_[number]); });
  return names_.size();
}

}  // namespace quorate::storage
