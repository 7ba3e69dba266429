#include "tools/convert/etcd_file.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "src/etcd_format/schema.h"
#include "src/etcd_format/stored.pb.h"

namespace quorate::convert {
namespace {

bool IsPutAt(const etcd_format::stored::KeyValue& pair, std::uint64_t revision) {
  return static_cast<std::uint64_t>(pair.mod_revision()) == revision && pair.version() > 0 &&
         pair.create_revision() > 0 && pair.create_revision() <= pair.mod_revision();
}

storage::RecordHead HeadOf(const etcd_format::stored::KeyValue& pair) {
  return {.mod_index = static_cast<std::uint64_t>(pair.mod_revision()),
          .create_index = static_cast<std::uint64_t>(pair.create_revision()),
          .version = static_cast<std::uint64_t>(pair.version()),
          .lease = static_cast<std::uint64_t>(pair.lease())};
}

Status ReadMemberIds(const BoltReader& file, std::string_view bucket,
                     std::set<std::uint64_t>& ids) {
  return file.ForEach(bucket, [&](std::string_view name, std::string_view /*stored*/) {
    ids.insert(ParseMemberId(name));
    return Status();
  });
}

}  // namespace

std::uint64_t ParseMemberId(std::string_view hex) {
  std::uint64_t id = 0;
  std::from_chars(hex.data(), hex.data() + hex.size(), id, 16);
  return id;
}

Result<EtcdMeta> ReadEtcdMeta(const BoltReader& file) {
  EtcdMeta meta;
  const auto read = [&](std::string_view key, std::string_view value) -> Status {
    if (key == etcd_format::kConsistentIndexKey || key == etcd_format::kTermKey) {
      const std::optional<std::uint64_t> number = etcd_format::DecodeNumber(value);
      if (!number) return Damaged("its log position is invalid");
      (key == etcd_format::kTermKey ? meta.term : meta.applied_index) = *number;
    } else if (key == etcd_format::kFinishedCompactionKey ||
               key == etcd_format::kScheduledCompactionKey) {
      const std::optional<etcd_format::Revision> revision = etcd_format::DecodeRevision(value);
      if (!revision) return Damaged("its compaction revision is invalid");
      meta.compacted = std::max(meta.compacted, revision->main);
    } else if (key == etcd_format::kStorageVersionKey) {
      meta.storage_version = value;
    }
    return {};
  };
  QUORATE_RETURN_IF_ERROR(file.ForEach(etcd_format::kMetaBucket, read));
  const auto read_alarm = [&](std::string_view key, std::string_view /*value*/) -> Status {
    etcd_format::stored::Alarm alarm;
    if (!ParseStored(key, alarm)) return Damaged("it contains an invalid alarm");
    if (alarm.type() == etcd_format::stored::Alarm::CORRUPT)
      meta.corrupt_member = alarm.member_id();
    return {};
  };
  QUORATE_RETURN_IF_ERROR(file.ForEach(etcd_format::kAlarmBucket, read_alarm));
  QUORATE_RETURN_IF_ERROR(ReadMemberIds(file, etcd_format::kMembersBucket, meta.members));
  QUORATE_RETURN_IF_ERROR(
      ReadMemberIds(file, etcd_format::kRemovedMembersBucket, meta.removed_members));
  return meta;
}

Result<std::uint64_t> ForEachEtcdChange(const BoltReader& file,
                                        const std::function<Status(const EtcdChange&)>& visit,
                                        const std::function<void(std::uint64_t)>& visit_bump) {
  etcd_format::stored::KeyValue pair;
  EtcdChange change;
  const auto read = [&](std::string_view name, std::string_view stored) -> Status {
    const std::optional<etcd_format::Revision> at = etcd_format::DecodeRevision(name);
    if (!at || at->main == 0) return Damaged("it contains an invalid revision");
    change.number = at->main == change.revision ? change.number + 1 : 0;
    change.revision = at->main;
    change.progress += sizeof(etcd_format::LeafElement) + name.size() + stored.size();
    const bool parsed = ParseStored(stored, pair);
    if (parsed && pair.key().empty() && pair.version() == 0) {
      if (visit_bump) visit_bump(at->main);
      return {};
    }
    if (!parsed || pair.key().empty() || !(at->tombstone || IsPutAt(pair, at->main))) {
      return Damaged("the record of revision " + std::to_string(at->main) + " is invalid");
    }
    change.key = pair.key();
    change.value = pair.value();
    change.head = at->tombstone ? storage::RecordHead() : HeadOf(pair);
    return visit(change);
  };
  QUORATE_RETURN_IF_ERROR(file.ForEach(etcd_format::kKeyBucket, read));
  return change.revision;
}

Status ForEachEtcdLease(const BoltReader& file, const std::function<void(EtcdLease)>& visit) {
  etcd_format::stored::Lease lease;
  const auto read = [&](std::string_view name, std::string_view stored) -> Status {
    const std::uint64_t id = etcd_format::DecodeNumber(name).value_or(0);
    if (id == 0 || !ParseStored(stored, lease) || static_cast<std::uint64_t>(lease.id()) != id) {
      return Damaged("it contains an invalid lease");
    }
    visit({id, lease.ttl(), lease.remaining_ttl()});
    return {};
  };
  return file.ForEach(etcd_format::kLeaseBucket, read);
}

}  // namespace quorate::convert
