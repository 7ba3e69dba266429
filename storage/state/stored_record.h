// The encoding of a record in the database. All numbers are varints, and the value fills the rest.
//
//   plain                        mod_index owner VALUE
//   with a deadline              0 deadline_us mod_index owner VALUE
//   with a lease or version > 1  0 0 0 create_index version lease deadline_us mod_index owner VALUE
//
// No mod_index is 0, so each form is rejected by the releases that predate it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"
#include "storage/state/record.h"

namespace quorate::storage {

// The bytes before the value. They are separate so that encoding never copies the value.
class RecordPrefix {
 public:
  explicit RecordPrefix(const RecordHead& head);
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  void Append(std::uint64_t number);

  std::array<char, 63> bytes_;
  std::size_t size_ = 0;
};

std::string EncodeRecord(const RecordHead& head, std::string_view value);

// A value, or only the size of a separate value that was not read. Replicas differ in which values
// are separate, so the effect of a command must not depend on unread().
class ValueView {
 public:
  ValueView() = default;
  explicit ValueView(std::string_view text) : text_(text), size_(text.size()) {}
  // `text` is the value, or empty if that was not read.
  ValueView(std::string_view text, std::size_t size) : text_(text), size_(size) {}

  std::size_t size() const { return size_; }
  bool unread() const { return text_.size() != size_; }
  std::string_view text() const {
    QUORATE_ASSERT(!unread(), "a value is read before it is used");
    return text_;
  }
  std::string_view text_or_empty() const { return text_; }

 private:
  std::string_view text_;
  std::size_t size_ = 0;
};

// An encoded record in a buffer that commands, the memtable and the change log can keep without a
// copy.
struct SharedRecord {
  // Shorter values are cheaper to copy.
  static constexpr std::size_t kMinValueBytes = 512;
  // Copying a longer value would take more time than a visit's price covers.
  static constexpr std::size_t kMaxHeadLookupBytes = 64 << 10;

  static SharedRecord Encode(const RecordHead& head, std::string_view value) {
    return {head, Bytes::Concatenate(RecordPrefix(head).view(), value), value.size()};
  }
  // If `unread_bytes` is not 0, `stored` lacks a value of that size.
  static Result<SharedRecord> Decode(Bytes stored, std::size_t unread_bytes = 0);
  // Copies `stored`, but leaves a value above kMaxHeadLookupBytes unread.
  static Result<SharedRecord> CopyHead(std::string_view stored);

  ValueView view() const {
    return {stored.view().substr(stored.size() - (unread ? 0 : value_bytes)), value_bytes};
  }
  std::string_view value() const { return view().text(); }
  Bytes ShareValue() const { return stored.Share(value()); }
  // The size of the encoding with its value.
  std::size_t whole_bytes() const { return stored.size() + (unread ? value_bytes : 0); }

  RecordHead head;
  Bytes stored;
  std::size_t value_bytes = 0;
  bool unread = false;  // `stored` ends before the value, which is separate except in GetHead()
};

// The record must have its value.
std::optional<Record> CopyRecord(const std::optional<SharedRecord>& record);

// Removes the head from the front of `stored`, which leaves the value. Returns nullopt if `stored`
// is not a whole record.
std::optional<RecordHead> TakeRecordHead(std::string_view& stored);
// Returns nullopt if `stored` is not a whole record. Without `with_value` the value stays empty.
std::optional<Record> DecodeRecord(std::string_view stored, bool with_value = true);

// The error for a record or a row that no release writes.
std::unexpected<Error> FailForm();

}  // namespace quorate::storage
