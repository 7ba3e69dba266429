#include "client/net/page_codec.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/call/watch_state.h"
#include "client/proto/field_cursor.h"
#include "client/proto/field_tags.h"
#include "client/proto/wire.pb.h"

namespace quorate::internal {
namespace {

bool DecodeScanItem(std::string_view message, Item& out) {
  using Fields = wire::ScanPage::Item;
  std::optional<std::uint64_t> ttl_us;
  std::uint64_t deadline_us = 0;
  wire::FieldCursor field(message);
  while (field.Next()) {
    switch (field.tag()) {
      case wire::BytesTag(Fields::kKeyFieldNumber):
        out.key = std::string(field.bytes());
        break;
      case wire::BytesTag(Fields::kValueFieldNumber):
        out.value = std::string(field.bytes());
        break;
      case wire::VarintTag(Fields::kModIndexFieldNumber):
        out.revision = field.number();
        break;
      case wire::VarintTag(Fields::kTtlUsFieldNumber):
        ttl_us = field.number();
        break;
      case wire::VarintTag(Fields::kDeadlineUsFieldNumber):
        deadline_us = field.number();
        break;
      case wire::VarintTag(Fields::kAttachedFieldNumber):
        out.attached = field.number() != 0;
        break;
      case wire::VarintTag(Fields::kCreateIndexFieldNumber):
        out.create_revision = field.number();
        break;
      case wire::VarintTag(Fields::kVersionFieldNumber):
        out.version = field.number();
        break;
      case wire::VarintTag(Fields::kLeaseFieldNumber):
        out.lease = field.number();
        break;
      case wire::VarintTag(Fields::kIsPrefixFieldNumber):
        out.is_prefix = field.number() != 0;
        break;
      default:  // a field of a later release
        break;
    }
  }
  if (ttl_us) out.ttl = KeyTtl(std::chrono::milliseconds(*ttl_us / 1000), deadline_us);
  return field.intact();
}

std::size_t CountWithTag(std::string_view body, std::uint64_t tag) {
  std::size_t count = 0;
  for (wire::FieldCursor field(body); field.Next();) {
    if (field.tag() == tag) ++count;
  }
  return count;
}

bool DecodeRecordMeta(std::string_view message, RecordMeta& out) {
  using Fields = wire::RecordMeta;
  wire::FieldCursor field(message);
  while (field.Next()) {
    switch (field.tag()) {
      case wire::VarintTag(Fields::kModIndexFieldNumber):
        out.revision = field.number();
        break;
      case wire::VarintTag(Fields::kCreateIndexFieldNumber):
        out.create_revision = field.number();
        break;
      case wire::VarintTag(Fields::kVersionFieldNumber):
        out.version = field.number();
        break;
      case wire::VarintTag(Fields::kLeaseFieldNumber):
        out.lease = field.number();
        break;
      default:  // a field of a later release
        break;
    }
  }
  return field.intact();
}

bool DecodeKeyChange(std::string_view message, KeyChange& out, bool& previous_only) {
  using Fields = wire::WatchPage::Change;
  wire::FieldCursor field(message);
  while (field.Next()) {
    switch (field.tag()) {
      case wire::BytesTag(Fields::kKeyFieldNumber):
        out.key = std::string(field.bytes());
        break;
      case wire::VarintTag(Fields::kIndexFieldNumber):
        out.revision = field.number();
        break;
      case wire::VarintTag(Fields::kDeletedFieldNumber):
        out.deleted = field.number() != 0;
        break;
      case wire::BytesTag(Fields::kValueFieldNumber):
        out.value = std::string(field.bytes());
        break;
      case wire::BytesTag(Fields::kPreviousFieldNumber):
        out.previous.emplace(field.bytes());
        break;
      case wire::BytesTag(Fields::kRecordFieldNumber):
        if (!DecodeRecordMeta(field.bytes(), out.record.emplace())) return false;
        break;
      case wire::BytesTag(Fields::kPreviousRecordFieldNumber):
        if (!DecodeRecordMeta(field.bytes(), out.previous_record.emplace())) return false;
        break;
      case wire::VarintTag(Fields::kPreviousOnlyFieldNumber):
        previous_only = field.number() != 0;
        break;
      default:  // a field of a later release
        break;
    }
  }
  return field.intact();
}

// A change that has only its previous value must be the last one.
bool AddKeyChange(std::string_view message, WatchReply& out) {
  std::vector<KeyChange>& changes = out.page.changes;
  bool previous_only = false;
  if (out.previous_only || !DecodeKeyChange(message, changes.emplace_back(), previous_only))
    return false;
  if (previous_only) {
    out.previous_only = std::move(changes.back());
    changes.pop_back();
  }
  return true;
}

bool DecodePageToken(std::string_view message, Token& out) {
  wire::Token token;
  if (!token.ParseFromArray(message.data(), static_cast<int>(message.size()))) return false;
  out = {.cluster_id = token.cluster_id(),
         .incarnation = token.incarnation(),
         .term = token.term(),
         .index = token.index()};
  return true;
}

}  // namespace

bool DecodeScanPage(std::string_view body, ScanPage& out) {
  using Fields = wire::ScanPage;
  out.items.reserve(CountWithTag(body, wire::BytesTag(Fields::kItemsFieldNumber)));
  wire::FieldCursor field(body);
  while (field.Next()) {
    switch (field.tag()) {
      case wire::BytesTag(Fields::kItemsFieldNumber):
        if (!DecodeScanItem(field.bytes(), out.items.emplace_back())) return false;
        break;
      case wire::VarintTag(Fields::kCountFieldNumber):
        out.count = field.number();
        break;
      case wire::VarintTag(Fields::kCursorFieldNumber):
        out.next.id = field.number();
        break;
      case wire::VarintTag(Fields::kMarksAttachedFieldNumber):
        out.marks_attached = field.number() != 0;
        break;
      case wire::BytesTag(Fields::kResumeFieldNumber):
        out.resume = std::string(field.bytes());
        break;
      default:  // a field of a later release
        break;
    }
  }
  return field.intact();
}

std::uint64_t CursorOfScanPage(std::string_view body) {
  for (wire::FieldCursor field(body); field.Next();) {
    if (field.tag() == wire::VarintTag(wire::ScanPage::kCursorFieldNumber)) return field.number();
  }
  return 0;
}

bool DecodeWatchPage(std::string_view body, WatchReply& out) {
  using Fields = wire::WatchPage;
  out.page.changes.reserve(CountWithTag(body, wire::BytesTag(Fields::kChangesFieldNumber)));
  bool has_next = false;
  wire::FieldCursor field(body);
  while (field.Next()) {
    switch (field.tag()) {
      case wire::BytesTag(Fields::kChangesFieldNumber):
        if (!AddKeyChange(field.bytes(), out)) return false;
        break;
      case wire::BytesTag(Fields::kNextFieldNumber):
        if (!DecodePageToken(field.bytes(), out.page.next)) return false;
        has_next = true;
        break;
      case wire::VarintTag(Fields::kPartialFieldNumber):
        out.partial = field.number() != 0;
        break;
      case wire::VarintTag(Fields::kPositionFieldNumber):
        out.position = static_cast<std::uint32_t>(field.number());
        break;
      default:  // a field of a later release
        break;
    }
  }
  if (!field.intact() || !has_next) return false;
  // Only a partial page may have half a change, and it must have something.
  return out.previous_only ? out.partial : !(out.partial && out.page.changes.empty());
}

}  // namespace quorate::internal
