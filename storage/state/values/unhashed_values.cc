#include "storage/state/values/unhashed_values.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/state/env/disk_reads.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

// This holds about 30,000 references with usual keys, so that the queue's file holds 15 million.
constexpr std::size_t kUnhashedRunBytes = 4 << 20;

}  // namespace

UnhashedValues::UnhashedValues(Resolver resolve, std::string directory)
    : resolve_(std::move(resolve)), queue_(std::move(directory), kUnhashedRunBytes) {}

void UnhashedValues::Add(std::string_view entry, const ValueReference& reference) {
  const std::string encoded = reference.Encode();
  const std::string rest = std::string(entry) + encoded + static_cast<char>(encoded.size());
  queue_.Push(ValueName{reference.mod_index, rest}.Encode());
}

Status UnhashedValues::HashSome(std::uint64_t bytes, DigestBuilder& builder) {
  LargeReads reads;
  const std::uint64_t before = builder.digest().bytes;
  std::uint64_t hashed = 0;
  while (!empty() && hashed < bytes && reads.loaded_bytes() <= bytes) {
    QUORATE_RETURN_IF_ERROR(HashNext(builder));
    hashed = builder.digest().bytes - before;
  }
  excess_bytes_ += std::max(reads.loaded_bytes(), hashed) - hashed;
  return {};
}

Status UnhashedValues::HashNext(DigestBuilder& builder) {
  const Result<std::string> item = queue_.Pop();
  if (!item) return Forward(item);
  const std::string_view rest = std::string_view(*item).substr(sizeof(raft::Index));
  const std::size_t reference_bytes = static_cast<unsigned char>(rest.back());
  const std::string_view entry = rest.substr(0, rest.size() - 1 - reference_bytes);
  const auto reference = ValueReference::Parse(rest.substr(entry.size(), reference_bytes));
  if (!reference) return FailForm();
  const Family family = entry.front() == kKeyEntry ? Family::kRecords : Family::kRows;
  const Result<std::string> record = resolve_(family, entry.substr(1), *reference);
  if (!record) return Forward(record);
  builder.AddValue(entry, *record);
  return {};
}

}  // namespace quorate::storage
