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

void RecordRun::Append(std::string_view key, const RecordHead& head, std::string_view value) {
  const RecordPrefix prefix(head);
  AppendVarints(entries_, key.size(), prefix.view().size(), value.size());
  entries_.append(key);
  (value.size() < SharedRecord::kMinValueBytes ? entries_ : long_records_)
      .append(prefix.view())
      .append(value);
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
      const std::uint64_t head_bytes = TakeVarint(entries).value_or(0);
      const std::uint64_t value_bytes = TakeVarint(entries).value_or(0);
      const std::string_view key = TakeFront(entries, key_bytes);
      const bool is_short = value_bytes < SharedRecord::kMinValueBytes;
      std::string_view stored =
          TakeFront(is_short ? entries : long_records, head_bytes + value_bytes);
      Bytes shared = (is_short ? chunk.entries : chunk.long_records).Share(stored);
      visit(key, {TakeRecordHead(stored).value_or(RecordHead()), std::move(shared), value_bytes});
    }
    chunk = {};
  }
  chunks_.clear();
}

}  // namespace quorate::storage
