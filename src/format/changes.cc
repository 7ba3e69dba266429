#include "src/format/changes.h"

#include <cstdint>

namespace quorate {

Json ToJson(const KeyChange& change) {
  Json json;
  json["index"] = change.revision;
  AddBytes(json, "key", change.key);
  json["deleted"] = change.deleted;
  if (!change.deleted) AddBytes(json, "value", change.value);
  if (change.record) AddMetadata(json, *change.record);
  if (change.previous) AddBytes(json, "previous", *change.previous);
  if (const std::optional<RecordMeta>& previous = change.previous_record) {
    json["previous_index"] = previous->revision;
    json["previous_create_revision"] = previous->create_revision;
    json["previous_version"] = previous->version;
    if (previous->lease != 0) json["previous_lease"] = std::to_string(previous->lease);
  }
  return json;
}

std::optional<Token> ResumeTokenAfter(const ChangePage& page, std::size_t seen) {
  const std::uint64_t index = page.changes[seen - 1].revision;
  if (seen < page.changes.size() && page.changes[seen].revision == index) return std::nullopt;
  Token token = page.next;
  token.term = 0;
  token.index = index;
  return token;
}

}  // namespace quorate
