// The size of a write's result, which wire::Command::max_result_bytes limits.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "storage/state/ranges/refusal.h"

namespace quorate::storage {

class ResultSize {
 public:
  // A limit of 0 means none.
  explicit ResultSize(std::uint64_t limit) : limit_(limit) {}

  // `bytes` is the size of its key and its value.
  void AddRecord(std::uint64_t bytes) { bytes_ += bytes + wire::kResultBytesPerRecord; }
  void Add(std::string_view key, std::string_view value) { AddRecord(key.size() + value.size()); }
  // Adds the record that an operation of a transaction returns.
  void Add(const wire::Operation& operation, std::string_view value);
  // Adds all records of the encoded result that an earlier execution of `command` has stored.
  void AddStored(const wire::Command& command, std::string_view encoded);

  // With a limit, a transaction continues past every limit on its result, to learn the whole size.
  bool has_limit() const { return limit_ != 0; }
  bool fits() const { return limit_ == 0 || bytes_ <= limit_; }
  std::uint64_t bytes() const { return bytes_; }
  Checked<> Check() const {
    if (fits()) return {};
    return Refuse(Outcome::kResultLimit, bytes_);
  }

 private:
  void AddItems(const wire::RangeTransactionResult& transaction);

  std::uint64_t limit_;
  std::uint64_t bytes_ = 0;
};

}  // namespace quorate::storage
