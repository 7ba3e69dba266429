#include "storage/state/ranges/record_run.h"

#include <cstdint>
#include <utility>

#include "base/varint.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kRunChunkBytes = 32 << 10;

std::string_view TakeFront(std::string_view& in, std::size_t bytes) {
  const std::string_view front = in.substr(0, bytes);
  in.remove_prefix(bytes);
  return front;
}

}  // namespace

void RecordRun::Append(std::string_view key, const RecordHead& head, ValueView value) {
  const RecordPrefix prefix(head);
  const std::size_t bytes = prefix.view().size() + value.text_or_empty().size();
  AppendVarints(entries_, key.size(), bytes, value.unread() ? value.size() : 0);
  entries_.append(key);
  (bytes < SharedRecord::kMinValueBytes ? entries_ : long_records_)
      .append(prefix.view())
      .append(value.text_or_empty());
  last_key_ = key;
  has_records_ = true;
  if (entries_.size() + long_records_.size() >= kRunChunkBytes) Seal();
}

void RecordRun::Seal() {
  chunks_.push_back({Bytes::Copy(entries_), Bytes::Copy(long_records_)});
  entries_.clear();
  long_records_.clear();
}

void RecordRun::ShrinkToFit() {
  if (!entries_.empty()) Seal();
  entries_.shrink_to_fit();
  long_records_.shrink_to_fit();
}

void RecordRun::Consume(const Visitor& visit) {
  if (!std::exchange(has_records_, false)) return;
  ShrinkToFit();
  for (Chunk& chunk : chunks_) {
    std::string_view entries = chunk.entries.view();
    std::string_view long_records = chunk.long_records.view();
    while (!entries.empty()) {
      const std::uint64_t key_bytes = TakeVarint(entries).value_or(0);
      const std::uint64_t bytes = TakeVarint(entries).value_or(0);
      const std::uint64_t unread_bytes = TakeVarint(entries).value_or(0);
      const std::string_view key = TakeFront(entries, key_bytes);
      const bool is_short = bytes < SharedRecord::kMinValueBytes;
      const std::string_view stored = TakeFront(is_short ? entries : long_records, bytes);
      Bytes shared = (is_short ? chunk.entries : chunk.long_records).Share(stored);
      visit(key, SharedRecord::Decode(std::move(shared), unread_bytes).value());
    }
    chunk = {};
  }
  chunks_.clear();
}

}  // namespace quorate::storage
