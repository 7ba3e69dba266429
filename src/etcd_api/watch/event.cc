#include "src/etcd_api/watch/event.h"

#include "client/proto/field_writer.h"
#include "src/etcd_api/proto/etcd.pb.h"

namespace quorate::etcd_api::watch {
namespace {

// Holds most frames, besides their keys.
constexpr std::size_t kUsualRecordBytes = 32;

// Appends a pb::KeyValue without the bytes of its value, and returns the offset where they belong.
std::uint32_t AppendRecordFrame(std::string& frame, int field, std::string_view key,
                                std::size_t value_bytes, const RecordMeta& record) {
  using Fields = pb::KeyValue;
  const auto before = [&](auto& out) {
    out.Bytes(Fields::kKeyFieldNumber, key);
    out.Number(Fields::kCreateRevisionFieldNumber, record.create_revision);
    out.Number(Fields::kModRevisionFieldNumber, record.revision);
    out.Number(Fields::kVersionFieldNumber, record.version);
    if (value_bytes > 0) out.Head(Fields::kValueFieldNumber, value_bytes);
  };
  const auto after = [&](auto& out) { out.Number(Fields::kLeaseFieldNumber, record.lease); };
  const std::size_t after_bytes = wire::SizeOfFields(after);
  wire::AppendFields(frame, [&](auto& out) {
    out.Head(field, wire::SizeOfFields(before) + value_bytes + after_bytes);
    before(out);
    after(out);
  });
  return static_cast<std::uint32_t>(frame.size() - after_bytes);
}

}  // namespace

EventFrame EventFrame::Of(const KeyChange& change, std::string_view key) {
  EventFrame frame;
  frame.bytes.reserve((change.previous ? 2 : 1) * (kUsualRecordBytes + key.size()));
  if (change.deleted) {
    wire::AppendFields(frame.bytes,
                       [](auto& out) { out.Number(pb::Event::kTypeFieldNumber, pb::DELETE); });
  }
  frame.value_at =
      AppendRecordFrame(frame.bytes, pb::Event::kKvFieldNumber, key, change.value.size(),
                        change.record.value_or(RecordMeta{.revision = change.revision}));
  frame.without_previous = static_cast<std::uint32_t>(frame.bytes.size());
  if (change.previous && change.previous_record) {
    frame.previous_at = AppendRecordFrame(frame.bytes, pb::Event::kPrevKvFieldNumber, key,
                                          change.previous->size(), *change.previous_record);
  }
  return frame;
}

}  // namespace quorate::etcd_api::watch
