// Decodes and validates the contents of etcd's buckets (src/etcd_format/schema.h).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "storage/state/record.h"
#include "tools/convert/bolt_reader.h"

namespace quorate::convert {

struct EtcdMeta {
  std::uint64_t applied_index = 0;              // in etcd's log
  std::uint64_t term = 0;                       // etcd 3.4 stores none
  std::uint64_t compacted = 0;                  // includes a compaction that has not finished
  std::string storage_version;                  // empty before etcd 3.6
  std::optional<std::uint64_t> corrupt_member;  // named by a CORRUPT alarm
  std::set<std::uint64_t> members;
  std::set<std::uint64_t> removed_members;
};
Result<EtcdMeta> ReadEtcdMeta(const BoltReader& file);

// Parses a key of the buckets of members.
std::uint64_t ParseMemberId(std::string_view hex);

// A put or a deletion. The views are valid only during the visit.
struct EtcdChange {
  std::uint64_t revision = 0;
  std::uint32_t number = 0;  // within the revision, from 0
  std::string_view key{};
  std::string_view value{};
  storage::RecordHead head{};  // all zero for a deletion
  std::uint64_t progress = 0;  // the bytes of the file that have been read, roughly

  bool deleted() const { return head.version == 0; }
};
// Visits all stored changes, oldest first. Returns the highest revision, or 0. `visit_bump` gets
// the revisions that changed no key, as after `etcdutl --bump-revision`.
Result<std::uint64_t> ForEachEtcdChange(const BoltReader& file,
                                        const std::function<Status(const EtcdChange&)>& visit,
                                        const std::function<void(std::uint64_t)>& visit_bump = {});

struct EtcdLease {
  std::uint64_t id = 0;
  std::int64_t ttl_seconds = 0;
  std::int64_t remaining_seconds = 0;  // at etcd's last checkpoint; 0: the whole TTL
};
// Visits the leases in the order of their IDs, taken as unsigned.
Status ForEachEtcdLease(const BoltReader& file, const std::function<void(EtcdLease)>& visit);

template <typename Message>
bool ParseStored(std::string_view bytes, Message& message) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace quorate::convert
