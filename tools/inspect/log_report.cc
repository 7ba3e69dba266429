#include "tools/inspect/log_report.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/common/quantity.h"
#include "client/proto/wire.pb.h"
#include "raft/format.h"
#include "storage/log/entry_codec.h"
#include "storage/log/log_scan.h"

namespace quorate::inspect {
namespace {

using storage::FoundSegment;
using storage::LogRecord;
using storage::LogScan;
using storage::Place;
using storage::RecordType;

constexpr std::size_t kMaxKeyBytes = 64;
constexpr std::size_t kMaxValueBytes = 32;

Json Describe(Place place) {
  return {{"segment", storage::SegmentName(place.segment)}, {"offset", place.offset}};
}

// Entries.

void AddValue(Json& json, std::string_view value) {
  json["value_bytes"] = value.size();
  json["value"] = Abbreviate(value, kMaxValueBytes);
}

// Of a key; nothing: it stays.
void AddTtl(Json& json, std::uint64_t ttl_us) {
  if (ttl_us != 0) json["ttl_ms"] = ttl_us / 1000;
}

void AddLease(Json& json, std::uint64_t id) {
  if (id != 0) json["lease"] = std::to_string(id);
}

void AddKey(Json& json, const char* name, std::string_view key) {
  json[name] = Abbreviate(key, kMaxKeyBytes);
}

// The keys that a transaction may change.
Json KeysOf(const wire::Transaction& transaction) {
  Json keys = Json::array();
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::Operation& one : *branch) {
      const std::string* key = one.has_put()         ? &one.put().key()
                               : one.has_delete_()   ? &one.delete_().key()
                               : one.has_increment() ? &one.increment().key()
                               : one.has_append()    ? &one.append().key()
                               : one.has_touch()     ? &one.touch().key()
                                                     : nullptr;
      if (key != nullptr) keys.push_back(Abbreviate(*key, kMaxKeyBytes));
    }
  }
  return keys;
}

// Appends the keys and ranges that a range transaction may change.
void AppendKeys(const wire::RangeTransaction& transaction, Json& keys) {
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::RangeOperation& one : *branch) {
      if (one.has_put()) keys.push_back(Abbreviate(one.put().key(), kMaxKeyBytes));
      if (one.has_transaction()) AppendKeys(one.transaction(), keys);
      if (!one.has_delete_()) continue;
      const wire::KeyRange& range = one.delete_().range();
      keys.push_back(Abbreviate(range.first(), kMaxKeyBytes) +
                     (range.has_last() ? ".." + Abbreviate(range.last(), kMaxKeyBytes) : ""));
    }
  }
}

// Returns false if the command is not about history.
bool AddHistoryCommand(Json& json, const wire::Command& command) {
  if (command.has_change_history()) {
    const wire::ChangeHistory& change = command.change_history();
    json["command"] = change.has_enable() ? "history-on" : "history-off";
    if (change.has_enable()) AddKey(json, "prefix", change.enable());
    if (change.has_retention_us()) json["retention_ms"] = change.retention_us() / 1000;
    if (change.has_max_bytes()) json["max_bytes"] = change.max_bytes();
  } else if (command.has_compact_history()) {
    json["command"] = "compact-history";
    if (command.compact_history().index() != 0) json["floor"] = command.compact_history().index();
  } else if (command.has_maintain_history()) {
    json["command"] = "maintain-history";
  } else {
    return false;
  }
  return true;
}

// Returns false if the command is not about leases.
bool AddLeaseCommand(Json& json, const wire::Command& command) {
  if (command.has_grant_lease()) {
    json["command"] = "grant-lease";
    AddLease(json, command.grant_lease().id());
    AddTtl(json, command.grant_lease().ttl_us());
  } else if (command.has_keep_lease()) {
    json["command"] = "keep-lease";
    AddLease(json, command.keep_lease().id());
  } else if (command.has_revoke_lease()) {
    json["command"] = "revoke-lease";
    AddLease(json, command.revoke_lease().id());
  } else if (command.has_expire_leases()) {
    json["command"] = "expire-leases";
  } else {
    return false;
  }
  return true;
}

// Returns false if the command is not about backups.
bool AddBackupsCommand(Json& json, const wire::Command& command) {
  if (!command.has_update_backups()) return false;
  const wire::UpdateBackups& update = command.update_backups();
  if (update.has_max_age_us()) {
    json["command"] = "expect-backups";
    json["max_age_ms"] = update.max_age_us() / 1000;
  } else {
    json["command"] = update.has_sent_at_us() ? "record-sent-backup" : "record-backup";
    json["backup_index"] = update.index();
  }
  return true;
}

// Returns false if the command is not about global prefixes.
bool AddGlobalCommand(Json& json, const wire::Command& command) {
  if (command.has_update_notices()) {
    const wire::UpdateNotices& update = command.update_notices();
    json["command"] = update.open().empty() ? "close-notices" : "notice";
    for (const std::uint64_t notice : update.close()) json["notices"].push_back(notice);
    for (const wire::UpdateNotices::Span& span : update.open()) {
      json["keys"].push_back(Abbreviate(span.first(), kMaxKeyBytes) + ".." +
                             Abbreviate(span.last(), kMaxKeyBytes));
    }
    return true;
  }
  if (!command.has_change_global()) return false;
  const wire::ChangeGlobal& change = command.change_global();
  json["command"] = "global";
  if (change.has_add()) AddKey(json, "add", change.add());
  if (change.has_remove()) AddKey(json, "remove", change.remove());
  if (change.wait_us() != 0) json["wait_ms"] = change.wait_us() / 1000;
  return true;
}

// Commands about sessions. False: it is none.
bool AddSessionCommand(Json& json, const wire::Command& command) {
  if (command.has_open_session()) {
    json["command"] = "open-session";
    json["ttl_ms"] = command.open_session().ttl_us() / 1000;
  } else if (command.has_keep_session()) {
    json["command"] = "keep-session";
    json["session"] = command.keep_session().id();
  } else if (command.has_close_session()) {
    json["command"] = "close-session";
    json["session"] = command.close_session().id();
  } else if (command.has_end_sessions()) {
    json["command"] = "end-sessions";
    json["sessions"] = command.end_sessions().id();
  } else {
    return false;
  }
  return true;
}

void AddCommand(Json& json, std::string_view data) {
  wire::Command command;
  if (!command.ParseFromArray(data.data(), static_cast<int>(data.size()))) {
    json["command"] = "not a command";
    return;
  }
  if (command.has_session()) {
    json["session"] = command.session().id();
    json["seq"] = command.session().seq();
  }
  if (command.max_result_bytes() != 0) json["max_result_bytes"] = command.max_result_bytes();
  if (command.notice() != 0) json["notice"] = command.notice();
  if (command.has_opening()) json["opens_session"] = true;
  if (command.has_idempotency()) AddKey(json, "idempotency_key", command.idempotency().key());
  if (command.idempotency().commit_only()) json["commit_only"] = true;
  if (command.has_put()) {
    json["command"] = "put";
    AddKey(json, "key", command.put().key());
    AddValue(json, command.put().value());
    AddTtl(json, command.put().ttl_us());
    AddLease(json, command.put().lease());
  } else if (command.has_delete_()) {
    json["command"] = "delete";
    AddKey(json, "key", command.delete_().key());
  } else if (command.has_compare_and_set()) {
    const wire::CompareAndSet& set = command.compare_and_set();
    json["command"] = "compare-and-set";
    AddKey(json, "key", set.key());
    AddValue(json, set.value());
    AddTtl(json, set.ttl_us());
    AddLease(json, set.lease());
    json["expects"] = set.has_expected_value()
                          ? "value " + Abbreviate(set.expected_value(), kMaxValueBytes)
                          : "index " + std::to_string(set.mod_index());
  } else if (command.has_increment()) {
    json["command"] = "increment";
    AddKey(json, "key", command.increment().key());
    json["by"] = command.increment().by();
  } else if (command.has_append()) {
    json["command"] = "append";
    AddKey(json, "key", command.append().key());
    AddValue(json, command.append().value());
  } else if (command.has_touch()) {
    json["command"] = "touch";
    AddKey(json, "key", command.touch().key());
    AddTtl(json, command.touch().ttl_us());
  } else if (command.has_expire()) {
    json["command"] = "expire";
  } else if (command.has_transaction()) {
    json["command"] = "transaction";
    json["comparisons"] = command.transaction().compare_size();
    json["keys"] = KeysOf(command.transaction());
  } else if (command.has_delete_range()) {
    json["command"] = "delete-range";
    AddKey(json, "first", command.delete_range().first());
    AddKey(json, "last", command.delete_range().last());
    json["max_keys"] = command.delete_range().max_keys();
  } else if (command.has_range_transaction()) {
    json["command"] = "range-transaction";
    json["comparisons"] = command.range_transaction().compare_size();
    AppendKeys(command.range_transaction(), json["keys"] = Json::array());
  } else if (!AddSessionCommand(json, command) && !AddHistoryCommand(json, command) &&
             !AddLeaseCommand(json, command) && !AddBackupsCommand(json, command) &&
             !AddGlobalCommand(json, command)) {
    json["command"] = "unknown: possibly written by a newer version";
  }
}

Json Describe(const raft::Entry& entry, Place place) {
  Json json;
  json["index"] = entry.index;
  json["term"] = entry.term;
  json["kind"] = raft::ToString(entry.kind);
  json["bytes"] = entry.data.size();
  json["segment"] = storage::SegmentName(place.segment);
  json["offset"] = place.offset;
  if (entry.kind == raft::EntryKind::kCommand) AddCommand(json, entry.data.view());
  if (entry.kind == raft::EntryKind::kConfiguration) {
    const auto configuration = raft::Configuration::Decode(entry.data.view());
    if (configuration) json["configuration"] = raft::ToString(*configuration);
  }
  return json;
}

// Those that count in the end: one that replaces others takes them off the list.
class EntryList {
 public:
  explicit EntryList(const std::optional<EntryRange>& range) : range_(range) {}

  void Add(const raft::Entry& entry, Place place) {
    if (!range_) return;
    listed_.erase(listed_.lower_bound(entry.index), listed_.end());
    if (entry.index < range_->first || entry.index > range_->last) return;
    if (listed_.size() < range_->limit) listed_.emplace(entry.index, Describe(entry, place));
  }

  void Put(const raft::LogContents& contents, Json& out) {
    if (!range_) return;
    listed_.erase(listed_.begin(), listed_.upper_bound(contents.start.index));
    Json list = Json::array();
    for (auto& [index, json] : listed_) list.push_back(std::move(json));
    const raft::Index first = std::max(range_->first, contents.start.index + 1);
    const raft::Index last = std::min(range_->last, contents.last);
    const std::uint64_t wanted = last < first ? 0 : last - first + 1;
    out["entries"] = std::move(list);
    if (wanted > listed_.size()) out["entries_not_listed"] = wanted - listed_.size();
  }

 private:
  const std::optional<EntryRange> range_;
  std::map<raft::Index, Json> listed_;
};

// Segments.

struct SegmentCounts {
  std::uint64_t records = 0;
  std::uint64_t entries = 0;
  raft::Index lowest = 0;
  raft::Index highest = 0;
  std::uint64_t end = 0;  // of its last record that could be read
};

// Counts what the scan reads.
class Counter {
 public:
  explicit Counter(const std::optional<EntryRange>& range) : list_(range) {}

  void See(Place place, const LogRecord& record) {
    SegmentCounts& counts = segments_[place.segment];
    ++counts.records;
    counts.end = place.offset + record.bytes;
    if (record.type != RecordType::kEntry) return;
    std::string_view payload = record.payload;
    const auto entry = storage::TakeEntry(payload);
    if (!entry) return;
    if (counts.entries++ == 0) counts.lowest = counts.highest = entry->index;
    counts.lowest = std::min(counts.lowest, entry->index);
    counts.highest = std::max(counts.highest, entry->index);
    list_.Add(*entry, place);
  }

  const SegmentCounts& Of(std::uint32_t segment) { return segments_[segment]; }
  EntryList& list() { return list_; }

 private:
  std::map<std::uint32_t, SegmentCounts> segments_;
  EntryList list_;
};

Json Describe(const FoundSegment& found, const SegmentCounts& counts) {
  Json json;
  json["name"] = storage::SegmentName(found.segment.sequence);
  json["sequence"] = found.segment.sequence;
  json["file_bytes"] = found.size;
  if (found.header) {
    json["capacity"] = found.header->capacity;
    json["begins_after"] = ToJson(found.header->last);
    json["term"] = found.header->hard_state.term;
    json["vote"] = found.header->hard_state.vote;
  }
  json["records"] = counts.records;
  json["entries"] = counts.entries;
  if (counts.entries > 0) {
    json["lowest"] = counts.lowest;
    json["highest"] = counts.highest;
  }
  json["end"] = counts.end;
  return json;
}

Json DescribeSegments(LogScan& scan, Counter& counter) {
  Json list = Json::array();
  for (std::size_t i = 0; i < scan.segments().size(); ++i) {
    const FoundSegment& found = scan.segments()[i];
    Json json = Describe(found, counter.Of(found.segment.sequence));
    if (i < scan.first()) json["note"] = "obsolete, deleted at the next start";
    list.push_back(std::move(json));
  }
  return list;
}

Json DescribeTotal(LogScan& scan, Counter& counter) {
  std::uint64_t bytes = 0;
  std::uint64_t records = 0;
  std::uint64_t entries = 0;
  std::uint64_t used = 0;
  for (const FoundSegment& found : scan.segments()) {
    const SegmentCounts& counts = counter.Of(found.segment.sequence);
    bytes += found.size;
    records += counts.records;
    entries += counts.entries;
    used += counts.end;
  }
  return {{"segments", scan.segments().size()},
          {"file_bytes", bytes},
          {"used_bytes", used},
          {"records", records},
          {"entry_records", entries}};
}

// What it adds up to.

Json DescribeTerms(const raft::LogContents& contents) {
  Json runs = Json::array();
  for (std::size_t i = 0; i < contents.terms.size(); ++i) {
    const bool is_last = i + 1 == contents.terms.size();
    runs.push_back({{"term", contents.terms[i].term},
                    {"first", contents.terms[i].first},
                    {"last", is_last ? contents.last : contents.terms[i + 1].first - 1}});
  }
  return runs;
}

Json DescribeContents(LogScan& scan) {
  const storage::Replay& replay = *scan.replay();
  const raft::LogContents& contents = replay.contents();
  Json json;
  json["starts_after"] = ToJson(contents.start);
  json["first"] = contents.last == contents.start.index ? Json() : Json(contents.start.index + 1);
  json["last"] = contents.last;
  json["entries"] = contents.last - contents.start.index;
  json["hard_state"] = ToJson(replay.hard_state());
  json["terms"] = DescribeTerms(contents);
  const auto& changes = replay.configurations().changes();
  json["configuration_index"] = changes.empty() ? Json() : Json(changes.back().first);
  json["configuration"] = ToJson(replay.configurations().InForce());
  return json;
}

std::string TailState(const LogScan& scan) {
  if (scan.damage()) return "damaged";
  if (scan.cut_records() > 0) return "torn: the remaining records were not fsynced and are ignored";
  if (scan.replay()->clean()) return "clean: the node shut down cleanly";
  return "open: the node is running, or was killed";
}

Json DescribeTail(const LogScan& scan) {
  Json json;
  json["state"] = TailState(scan);
  json["end"] = Describe(scan.end());
  json["known_durable_up_to"] = Describe(scan.replay()->synced_to());
  if (scan.cut_records() > 0) json["records_behind_the_tear"] = scan.cut_records();
  return json;
}

}  // namespace

std::optional<EntryRange> ParseEntryRange(const std::string& text) {
  EntryRange range;
  const std::size_t dots = text.find("..");
  const std::string first = text.substr(0, dots);
  const std::string last = dots == std::string::npos ? text : text.substr(dots + 2);
  for (const auto& [part, bound] : {std::pair{first, &range.first}, std::pair{last, &range.last}}) {
    if (part.empty()) continue;
    const auto index = ParseNumber<raft::Index>(part);
    if (!index) return std::nullopt;
    *bound = *index;
  }
  return range;
}

storage::Status ReportLog(storage::FileSystem& files, const std::string& directory,
                          const std::optional<EntryRange>& entries, Report& report) {
  Counter counter(entries);
  LogScan scan(files, directory, storage::OpenMode::kReadOnly,
               [&counter](Place place, const LogRecord& record) { counter.See(place, record); });
  QUORATE_RETURN_IF_ERROR(scan.Run());
  Json& body = report.body();
  body["segments"] = DescribeSegments(scan, counter);
  body["total"] = DescribeTotal(scan, counter);
  if (scan.replay()) {
    body["log"] = DescribeContents(scan);
    body["tail"] = DescribeTail(scan);
    counter.list().Put(scan.replay()->contents(), body);
  }
  if (const auto& damage = scan.damage()) {
    report.AddDamage(directory + "/" + storage::SegmentName(damage->place.segment) + " at offset " +
                         std::to_string(damage->place.offset),
                     damage->what);
  }
  return {};
}

}  // namespace quorate::inspect
