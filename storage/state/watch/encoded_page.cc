#include "storage/state/watch/encoded_page.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "client/proto/field_writer.h"
#include "client/proto/wire.pb.h"

namespace quorate::storage {
namespace {

// The fields that the sender appends need no more.
constexpr std::size_t kPageTrailerBytes = 80;
// A page beyond this size will probably become full, so its buffer grows in one step.
constexpr std::size_t kLikelyFullBytes = 16 << 10;

template <typename Writer>
void WriteMeta(Writer& out, int field, const std::optional<RecordMeta>& meta) {
  if (!meta) return;
  out.Message(field, [&](auto& record) {
    record.Number(wire::RecordMeta::kModIndexFieldNumber, meta->mod_index);
    record.Number(wire::RecordMeta::kCreateIndexFieldNumber, meta->create_index);
    record.Number(wire::RecordMeta::kVersionFieldNumber, meta->version);
    record.Number(wire::RecordMeta::kLeaseFieldNumber, meta->lease);
  });
}

template <typename Writer>
void WriteChange(Writer& out, const KeyChange& change, EncodedPage::Values values) {
  using Fields = wire::WatchPage::Change;
  const bool current = values != EncodedPage::Values::kPrevious;
  const bool previous = values != EncodedPage::Values::kCurrent;
  out.Bytes(Fields::kKeyFieldNumber, change.key);
  out.Number(Fields::kIndexFieldNumber, change.index);
  if (current && !change.value) out.Number(Fields::kDeletedFieldNumber, 1);
  if (current && change.value) out.Bytes(Fields::kValueFieldNumber, *change.value);
  if (previous && change.previous) out.PresentBytes(Fields::kPreviousFieldNumber, *change.previous);
  if (current) WriteMeta(out, Fields::kRecordFieldNumber, change.record);
  if (previous) WriteMeta(out, Fields::kPreviousRecordFieldNumber, change.previous_record);
  if (!current) out.Number(Fields::kPreviousOnlyFieldNumber, 1);
}

}  // namespace

void EncodedPage::Append(const KeyChange& change, Values values) {
  const auto fields = [&](auto& page) {
    page.Message(wire::WatchPage::kChangesFieldNumber,
                 [&](auto& out) { WriteChange(out, change, values); });
  };
  Reserve(wire::SizeOfFields(fields));
  wire::AppendFields(buffer_, fields);
  if (changes_++ == 0) first_index_ = change.index;
}

void EncodedPage::Reserve(std::size_t bytes) {
  const std::size_t start = std::max(buffer_.size(), kHeadroom);
  if (start + bytes + kPageTrailerBytes > buffer_.capacity()) {
    const std::size_t before =
        start < kLikelyFullBytes ? start : std::max(start, kHeadroom + kFullBytes);
    buffer_.reserve(before + bytes + kPageTrailerBytes);
  }
  if (buffer_.empty()) buffer_.resize(kHeadroom);
}

void EncodedPage::Truncate(Size size) {
  QUORATE_ASSERT(
      size.changes == 0 || (size.changes <= changes_ && kHeadroom + size.bytes <= buffer_.size()),
      "a page is truncated only to an earlier size");
  changes_ = size.changes;
  buffer_.resize(empty() ? 0 : kHeadroom + size.bytes);
}

std::string EncodedPage::Release() && {
  if (empty()) Reserve(0);
  changes_ = 0;
  return std::exchange(buffer_, {});
}

}  // namespace quorate::storage
