#include "client/net/page_codec.h"

#include <chrono>
#include <cstddef>
#include <string>

#include "client/proto/field_cursor.h"
#include "client/proto/field_tags.h"
#include "client/proto/wire.pb.h"

namespace quorate::internal {
namespace {

bool DecodeScanItem(std::string_view message, Item& out) {
  using Fields = wire::ScanPage::Item;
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
        out.ttl = std::chrono::milliseconds(field.number() / 1000);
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
  return field.intact();
}

std::size_t CountScanItems(std::string_view body) {
  std::size_t items = 0;
  for (wire::FieldCursor field(body); field.Next();) {
    if (field.tag() == wire::BytesTag(wire::ScanPage::kItemsFieldNumber)) ++items;
  }
  return items;
}

}  // namespace

bool DecodeScanPage(std::string_view body, ScanPage& out) {
  using Fields = wire::ScanPage;
  out.items.reserve(CountScanItems(body));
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

}  // namespace quorate::internal
