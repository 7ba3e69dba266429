#include "base/sorter.h"

#include <algorithm>
#include <queue>
#include <utility>

#include "base/crc32c.h"
#include "base/little_endian.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kMinRunBlockBytes = 4 << 10;
constexpr std::size_t kMaxRunBlockBytes = 256 << 10;

struct SortedSizes {
  std::uint32_t key;
  std::uint32_t value;
};

void AppendSortedRecord(std::string& out, std::string_view key, std::string_view value) {
  AppendInt(out, SortedSizes{static_cast<std::uint32_t>(key.size()),
                             static_cast<std::uint32_t>(value.size())});
  out.append(key).append(value);
}

}  // namespace

// Reads keys and values alternately. It holds no value, because each run may have a large one.
class Sorter::RunReader {
 public:
  RunReader(const File& file, const Run& run, std::size_t block_bytes)
      : file_(file), rest_(run), block_bytes_(block_bytes) {}

  bool at_end() const { return rest_.bytes == 0 && position_ == block_.size(); }
  const std::string& key() const { return key_; }

  Status ReadKey() {
    QUORATE_RETURN_IF_ERROR(Read(sizeof(SortedSizes), key_));
    const auto sizes = LoadInt<SortedSizes>(key_);
    value_bytes_ = sizes.value;
    return Read(sizes.key, key_);
  }
  Status ReadValue(std::string& value) { return Read(value_bytes_, value); }

 private:
  Status Read(std::size_t bytes, std::string& to) {
    to.clear();
    while (to.size() < bytes) {
      if (position_ == block_.size()) QUORATE_RETURN_IF_ERROR(ReadBlock());
      const std::size_t part = std::min(bytes - to.size(), block_.size() - position_);
      to.append(block_, position_, part);
      position_ += part;
    }
    return {};
  }

  Status ReadBlock() {
    auto block = file_.Read(rest_.offset, std::min<std::uint64_t>(block_bytes_, rest_.bytes));
    if (!block) return Forward(block);
    block_ = std::move(*block);
    position_ = 0;
    rest_.offset += block_.size();
    rest_.bytes -= block_.size();
    checksum_ = Crc32c(block_, checksum_);
    if (!block_.empty() && (rest_.bytes > 0 || checksum_ == rest_.checksum)) return {};
    return Fail(ErrorCode::kCorrupt, "a temporary file is corrupt. Check the disk");
  }

  const File& file_;
  Run rest_;
  const std::size_t block_bytes_;
  std::string block_;
  std::size_t position_ = 0;
  std::uint32_t checksum_ = 0;
  std::size_t value_bytes_ = 0;
  std::string key_;
};

Status Sorter::Add(std::string_view key, std::string_view value) {
  if (records_.size() + sizeof(SortedSizes) + key.size() + value.size() > run_bytes_) {
    QUORATE_RETURN_IF_ERROR(WriteRun());
  }
  records_.reserve(run_bytes_);
  offsets_.push_back(static_cast<std::uint32_t>(records_.size()));
  AppendSortedRecord(records_, key, value);
  ++size_;
  return {};
}

Status Sorter::ForEach(const Visitor& visit) {
  if (!runs_.empty()) {
    QUORATE_RETURN_IF_ERROR(WriteRun());
    records_.shrink_to_fit();
    return Merge(visit);
  }
  SortRun();
  for (const std::uint32_t offset : offsets_) {
    QUORATE_RETURN_IF_ERROR(visit(KeyAt(offset), ValueAt(offset)));
  }
  return {};
}

Status Sorter::CheckSpace() const {
  return file_ == nullptr ? Status() : scratch_.CheckSpace();
}

std::string_view Sorter::KeyAt(std::size_t offset) const {
  const auto sizes = LoadInt<SortedSizes>(records_, offset);
  return {records_.data() + offset + sizeof(sizes), sizes.key};
}

std::string_view Sorter::ValueAt(std::size_t offset) const {
  const auto sizes = LoadInt<SortedSizes>(records_, offset);
  return {records_.data() + offset + sizeof(sizes) + sizes.key, sizes.value};
}

void Sorter::SortRun() {
  std::sort(offsets_.begin(), offsets_.end(),
            [this](std::uint32_t a, std::uint32_t b) { return KeyAt(a) < KeyAt(b); });
}

Status Sorter::WriteRun() {
  if (offsets_.empty()) return {};
  QUORATE_RETURN_IF_ERROR(scratch_.CheckSpace());
  if (file_ == nullptr) {
    auto created = scratch_.CreateFile();
    if (!created) return Forward(created);
    file_ = std::move(*created);
  }
  SortRun();
  Run run{.offset = runs_.empty() ? 0 : runs_.back().offset + runs_.back().bytes};
  std::string block;
  for (const std::uint32_t offset : offsets_) {
    AppendSortedRecord(block, KeyAt(offset), ValueAt(offset));
    if (block.size() < kMaxRunBlockBytes && offset != offsets_.back()) continue;
    QUORATE_RETURN_IF_ERROR(file_->Write(run.offset + run.bytes, block));
    run.bytes += block.size();
    run.checksum = Crc32c(block, run.checksum);
    block.clear();
  }
  runs_.push_back(run);
  records_.clear();
  offsets_.clear();
  // Gigabytes of dirty pages would delay the fsyncs of the Raft log.
  return file_->Sync();
}

Status Sorter::Merge(const Visitor& visit) const {
  const std::size_t block_bytes =
      std::clamp(run_bytes_ / runs_.size(), kMinRunBlockBytes, kMaxRunBlockBytes);
  std::vector<RunReader> readers;
  readers.reserve(runs_.size());
  const auto later = [](const RunReader* a, const RunReader* b) { return a->key() > b->key(); };
  std::priority_queue<RunReader*, std::vector<RunReader*>, decltype(later)> heap(later);
  for (const Run& run : runs_) {
    QUORATE_RETURN_IF_ERROR(readers.emplace_back(*file_, run, block_bytes).ReadKey());
    heap.push(&readers.back());
  }
  std::string value;
  while (!heap.empty()) {
    RunReader& reader = *heap.top();
    heap.pop();
    QUORATE_RETURN_IF_ERROR(reader.ReadValue(value));
    QUORATE_RETURN_IF_ERROR(visit(reader.key(), value));
    if (reader.at_end()) continue;
    QUORATE_RETURN_IF_ERROR(reader.ReadKey());
    heap.push(&reader);
  }
  return {};
}

}  // namespace quorate::storage
