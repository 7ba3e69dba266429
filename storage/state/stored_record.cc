#include "storage/state/stored_record.h"

#include <utility>

#include "base/varint.h"
#include "storage/state/malformed_records.h"

namespace quorate::storage {
namespace {

constexpr std::string_view kExtendedRecordMarker("\0\0\0", 3);

std::optional<RecordHead> TakeExtendedHead(std::string_view& stored) {
  stored.remove_prefix(kExtendedRecordMarker.size());
  RecordHead head;
  for (std::uint64_t* const field : {&head.create_index, &head.version, &head.lease,
                                     &head.deadline_us, &head.mod_index, &head.owner}) {
    const std::optional<std::uint64_t> number = TakeVarint(stored);
    if (!number) return std::nullopt;
    *field = *number;
  }
  const bool needs_this_form = head.version > 1 || (head.version == 1 && head.lease != 0);
  if (head.mod_index == 0 || !needs_this_form) return std::nullopt;
  return head;
}

}  // namespace

RecordPrefix::RecordPrefix(const RecordHead& head) {
  if (head.version > 1 || head.lease != 0) {
    size_ = kExtendedRecordMarker.copy(bytes_.data(), bytes_.size());
    const RecordHead counted = head.version == 0 ? NextVersion(head, nullptr) : head;
    Append(counted.create_index);
    Append(counted.version);
    Append(head.lease);
    Append(head.deadline_us);
  } else if (head.deadline_us != 0) {
    Append(0);
    Append(head.deadline_us);
  }
  Append(head.mod_index);
  Append(head.owner);
}

void RecordPrefix::Append(std::uint64_t number) {
  for (; number >= 0x80; number >>= 7) bytes_[size_++] = static_cast<char>(number | 0x80);
  bytes_[size_++] = static_cast<char>(number);
}

std::string EncodeRecord(const RecordHead& head, std::string_view value) {
  return std::string(RecordPrefix(head).view()).append(value);
}

Result<SharedRecord> SharedRecord::Decode(Bytes stored, std::size_t unread_bytes) {
  std::string_view rest = stored.view();
  const std::optional<RecordHead> taken = TakeRecordHead(rest);
  if (!taken) return FailForm();
  return SharedRecord{*taken, std::move(stored), rest.size() + unread_bytes, unread_bytes != 0};
}

Result<SharedRecord> SharedRecord::CopyHead(std::string_view stored) {
  std::string_view value = stored;
  if (!TakeRecordHead(value)) return FailForm();
  const std::size_t unread_bytes = value.size() > kMaxHeadLookupBytes ? value.size() : 0;
  return Decode(Bytes::Copy(stored.substr(0, stored.size() - unread_bytes)), unread_bytes);
}

std::optional<Record> CopyRecord(const std::optional<SharedRecord>& record) {
  if (!record) return std::nullopt;
  return Record{record->head, std::string(record->value())};
}

std::optional<RecordHead> TakeRecordHead(std::string_view& stored) {
  if (stored.starts_with(kExtendedRecordMarker)) return TakeExtendedHead(stored);
  std::optional<std::uint64_t> deadline_us = 0;
  auto mod_index = TakeVarint(stored);
  if (mod_index == 0) {
    deadline_us = TakeVarint(stored);
    mod_index = TakeVarint(stored);
  }
  const auto owner = TakeVarint(stored);
  if (!deadline_us || !mod_index || *mod_index == 0 || !owner) return std::nullopt;
  return RecordHead{*mod_index, *owner, *deadline_us, *mod_index, 1};
}

std::optional<Record> DecodeRecord(std::string_view stored, bool with_value) {
  const std::optional<RecordHead> head = TakeRecordHead(stored);
  if (!head) return std::nullopt;
  Record record{*head, {}};
  if (with_value) record.value = stored;
  return record;
}

std::unexpected<Error> FailForm() {
  ++malformed_records;
  return Fail(ErrorCode::kCorrupt, "the database holds a record of unknown form; check the disk");
}

}  // namespace quorate::storage
