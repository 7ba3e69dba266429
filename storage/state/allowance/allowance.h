// Enforces the allowance that the leader writes into a command.
//
// A command reads everything that it needs before its first write. Each of those reads is priced as
// if the command went on to replace the row, so the allowance also bounds the writes. The read that
// exceeds it fails, and the command ends without a change. One unit is about a microsecond of work.
// Reads that cannot lead to a write cost less (../commands/visit_pricer.h).
//
// The prices and the reads of each command decide which commands are deferred, and the stored
// balances (chain_balances.h). Changing either needs a feature version.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/key_space.h"

namespace quorate::storage {

inline constexpr std::uint64_t kRecordPrice = 24;
inline constexpr std::uint64_t kRowPrice = 4;
inline constexpr std::uint64_t kValueBytesPerUnit = 128;
inline constexpr std::uint64_t kKeyBytesPerUnit = 32;  // index rows and history repeat a key
// Storing a large value again, as an append or a cached result does, causes flushes. It therefore
// costs its chain this many times its price in addition, which keeps other users' waits short.
inline constexpr std::uint64_t kRewritePenalty = 3;

constexpr std::uint64_t PriceOfRead(Family family, std::size_t name_bytes,
                                    std::size_t value_bytes) {
  return family == Family::kRecords
             ? kRecordPrice + name_bytes / kKeyBytesPerUnit + value_bytes / kValueBytesPerUnit
             : kRowPrice + (name_bytes + value_bytes) / kValueBytesPerUnit;
}

// `value_bytes` is 0 unless the value is used. A lower price would let a flood of counts delay the
// renewals of other users until their leases expire.
constexpr std::uint64_t PriceOfVisit(std::size_t name_bytes, std::size_t value_bytes) {
  return PriceOfRead(Family::kRows, name_bytes, value_bytes);
}

// The most that a command does with what it reads.
enum class ReadPurpose : std::uint8_t { kReplace, kVisitValues, kVisitKeys };

// Serves one command. It passes everything on unpriced, except during Run().
class MeteredKeys final : public KeySpace {
 public:
  MeteredKeys(KeySpace& keys, std::uint64_t allowance)
      : keys_(keys), allowance_(allowance), left_(allowance) {}

  // Prices the reads of `step` until its first write. If exceeded() is true afterwards, the step
  // has written nothing, and its status has no meaning.
  template <typename Step>
  Status Run(const Step& step) {
    metering_ = true;
    Status status = step();
    metering_ = false;
    return status;
  }
  bool exceeded() const { return exceeded_; }
  // Sets the prices of the following reads.
  void set_purpose(ReadPurpose purpose) { purpose_ = purpose; }
  // These two fail once the allowance is exceeded.
  Status Spend(std::uint64_t price) const;
  Status PayForRead(Family family, std::size_t name_bytes, std::size_t value_bytes) const;
  // Lowers the visit limits, which also count the staged writes of a range transaction.
  WorkLimits Narrow(WorkLimits limits) const;
  // The part of the allowance that the reads or those visits have needed.
  std::uint64_t Spent(std::size_t visited_keys, std::size_t visited_bytes) const;
  // The price of the values that the command has stored, as if they were read.
  std::uint64_t stored() const { return stored_bytes_ / kValueBytesPerUnit; }

  Result<std::optional<Record>> Get(std::string_view key) const override {
    return GetShared(key, /*with_value=*/true).transform(CopyRecord);
  }
  Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                bool with_value) const override;
  Result<std::optional<std::string>> GetRow(std::string_view name) const override;
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override;
  const ReadableState& Uncounted() const override { return keys_.Uncounted(); }

  void Put(std::string_view key, const RecordHead& head, std::string_view value) override {
    if (StartWriting(value.size())) keys_.Put(key, head, value);
  }
  void ReplaceRecord(std::string_view key, const RecordHead& head, std::string_view value,
                     const SharedRecord& current) override {
    if (StartWriting(value.size())) keys_.ReplaceRecord(key, head, value, current);
  }
  void Delete(std::string_view key) override {
    if (StartWriting()) keys_.Delete(key);
  }
  void DeleteRecord(std::string_view key, const SharedRecord& current) override {
    if (StartWriting()) keys_.DeleteRecord(key, current);
  }
  void PutRow(std::string_view name, std::string_view value) override {
    if (StartWriting(value.size())) keys_.PutRow(name, value);
  }
  void DeleteRow(std::string_view name) override {
    if (StartWriting()) keys_.DeleteRow(name);
  }
  std::optional<bool> PutReplacedKey() const override { return keys_.PutReplacedKey(); }
  bool StepIsFull() const override { return keys_.StepIsFull(); }
  Work work() const override { return keys_.work(); }

 private:
  // A step that has written can no longer be deferred, and a deferred one must not write.
  bool StartWriting(std::size_t value_bytes = 0) {
    stored_bytes_ += value_bytes;
    metering_ = metering_ && exceeded_;
    return !metering_;
  }

  KeySpace& keys_;
  const std::uint64_t allowance_;
  mutable std::uint64_t left_;
  std::uint64_t stored_bytes_ = 0;
  mutable bool exceeded_ = false;
  bool metering_ = false;
  ReadPurpose purpose_ = ReadPurpose::kReplace;
};

}  // namespace quorate::storage
