// The limit that a command sets on its result. The model measures the finished result.
#pragma once

#include <cstdint>
#include <string>

#include "client/proto/wire.pb.h"

namespace quorate::property {

inline constexpr std::uint64_t kBytesPerReturnedRecord = 128;

inline std::uint64_t ReturnedBytes(const wire::RangeTransactionResult& result) {
  std::uint64_t bytes = 0;
  for (const wire::RangeOperationResult& part : result.results()) {
    bytes += ReturnedBytes(part.transaction());
    for (const wire::ScanPage::Item& item : part.items()) {
      bytes += item.key().size() + item.value().size() + kBytesPerReturnedRecord;
    }
  }
  return bytes;
}

inline std::uint64_t ReturnedBytes(const wire::Command& command, const wire::WriteResult& result) {
  const auto previous = [](const auto& write, const std::string& value) {
    return write.put().key().size() + write.delete_().key().size() + value.size() +
           kBytesPerReturnedRecord;
  };
  if (result.value_mod_index() != 0) return previous(command, result.value());
  std::uint64_t bytes = ReturnedBytes(result.range_transaction());
  const auto& branch =
      result.succeeded() ? command.transaction().then() : command.transaction().otherwise();
  for (int i = 0; i < branch.size() && i < result.results_size(); ++i) {
    if (result.results(i).mod_index() == 0) continue;
    bytes += branch[i].get().size() + previous(branch[i], result.results(i).value());
  }
  return bytes;
}

inline bool ExceedsResultLimit(std::uint64_t bytes, std::uint64_t limit) {
  return limit != 0 && bytes > limit;
}

}  // namespace quorate::property
