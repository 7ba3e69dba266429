#include "src/server/protocol/scan_page_writer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/assert.h"
#include "base/varint.h"
#include "client/proto/field_tags.h"
#include "client/proto/wire.pb.h"
#include "storage/state/state_machine.h"

namespace quorate::server {
namespace {

// A TTL is a varint padded to this size, so that it can be filled in later. That holds 2,000 years.
constexpr std::size_t kPaddedTtlBytes = 8;
constexpr std::uint64_t kMaxPaddedTtl = (std::uint64_t{1} << 7 * kPaddedTtlBytes) - 1;

void StorePaddedTtl(char* to, std::uint64_t ttl_us) {
  ttl_us = std::min(ttl_us, kMaxPaddedTtl);
  for (std::size_t i = 1; i < kPaddedTtlBytes; ++i, ttl_us >>= 7) {
    *to++ = static_cast<char>(ttl_us | 0x80);
  }
  *to = static_cast<char>(ttl_us);
}

// The size of a one-byte tag and a varint.
std::size_t TaggedNumberBytes(std::uint64_t number) {
  return 1 + (static_cast<std::size_t>(std::bit_width(number | 1)) + 6) / 7;
}

std::size_t OptionalNumberBytes(std::uint64_t number) {
  return number == 0 ? 0 : TaggedNumberBytes(number);
}

void AppendOptionalNumber(std::string& out, int field, std::uint64_t number) {
  if (number != 0) storage::AppendVarints(out, wire::VarintTag(field), number);
}

}  // namespace

void ScanPageWriter::Reserve(std::size_t bytes) {
  QUORATE_ASSERT(body_.empty(), "the headroom precedes all items");
  headroom_ = ReplyBody::kHeadroom;
  body_.reserve(headroom_ + bytes);
  body_.resize(headroom_);
}

void ScanPageWriter::Add(std::string_view key, const storage::RecordHead& head,
                         std::string_view value) {
  using Fields = wire::ScanPage::Item;
  const bool expires = head.deadline_us != 0;
  const bool attached = head.owner != 0;
  const std::size_t item_bytes =
      TaggedNumberBytes(key.size()) + key.size() + TaggedNumberBytes(value.size()) + value.size() +
      TaggedNumberBytes(head.mod_index) + (expires ? 1 + kPaddedTtlBytes : 0) + (attached ? 2 : 0) +
      OptionalNumberBytes(head.create_index) + OptionalNumberBytes(head.version) +
      OptionalNumberBytes(head.lease) + OptionalNumberBytes(head.deadline_us);
  storage::AppendVarints(body_, wire::BytesTag(wire::ScanPage::kItemsFieldNumber), item_bytes,
                         wire::BytesTag(Fields::kKeyFieldNumber), key.size());
  body_.append(key);
  storage::AppendVarints(body_, wire::VarintTag(Fields::kModIndexFieldNumber), head.mod_index,
                         wire::BytesTag(Fields::kValueFieldNumber), value.size());
  body_.append(value);
  if (expires) {
    storage::AppendVarint(body_, wire::VarintTag(Fields::kTtlUsFieldNumber));
    ttls_.push_back({body_.size(), head.deadline_us});
    body_.append(kPaddedTtlBytes, '\0');
  }
  if (attached) storage::AppendVarints(body_, wire::VarintTag(Fields::kAttachedFieldNumber), 1U);
  AppendOptionalNumber(body_, Fields::kCreateIndexFieldNumber, head.create_index);
  AppendOptionalNumber(body_, Fields::kVersionFieldNumber, head.version);
  AppendOptionalNumber(body_, Fields::kLeaseFieldNumber, head.lease);
  AppendOptionalNumber(body_, Fields::kDeadlineUsFieldNumber, head.deadline_us);
}

void ScanPageWriter::AddPrefix(std::string_view prefix) {
  using Fields = wire::ScanPage::Item;
  const std::size_t item_bytes =
      TaggedNumberBytes(prefix.size()) + prefix.size() + TaggedNumberBytes(1);
  storage::AppendVarints(body_, wire::BytesTag(wire::ScanPage::kItemsFieldNumber), item_bytes,
                         wire::BytesTag(Fields::kKeyFieldNumber), prefix.size());
  body_.append(prefix);
  AppendOptionalNumber(body_, Fields::kIsPrefixFieldNumber, 1);
}

void ScanPageWriter::SetResume(std::string_view key) {
  storage::AppendVarints(body_, wire::BytesTag(wire::ScanPage::kResumeFieldNumber), key.size());
  body_.append(key);
}

ReplyBody ScanPageWriter::Finish(
    std::uint64_t count, std::uint64_t cursor,
    const std::function<std::uint64_t(std::uint64_t)>& remaining_ttl) && {
  using Fields = wire::ScanPage;
  for (const PendingTtl& ttl : ttls_) {
    StorePaddedTtl(&body_[ttl.offset], remaining_ttl(ttl.deadline_us));
  }
  storage::AppendVarints(body_, wire::VarintTag(Fields::kCountFieldNumber), count,
                         wire::VarintTag(Fields::kCursorFieldNumber), cursor,
                         wire::VarintTag(Fields::kMarksAttachedFieldNumber), 1U);
  return {.buffer = std::move(body_), .headroom = headroom_};
}

}  // namespace quorate::server
