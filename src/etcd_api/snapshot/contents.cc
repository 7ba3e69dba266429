#include "src/etcd_api/snapshot/contents.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "client/proto/wire.pb.h"
#include "client/types/access.h"
#include "src/etcd_access/policy.h"
#include "src/etcd_format/schema.h"
#include "src/etcd_format/stored.pb.h"

namespace quorate::etcd_api {
namespace {

// Exports the leases, and adds some for the keys that would otherwise never expire in etcd.
class LeaseExport {
 public:
  explicit LeaseExport(const RowSink& put) : put_(put) {}

  // The IDs must ascend.
  storage::Status Add(const StoreLease& lease) {
    if (lease.id >= first_free_id_ && lease.id - first_free_id_ < kFreeIds) {
      first_free_id_ = lease.id + 1;
    }
    if (!lease.ended) return Put(lease.id, Seconds(lease.ttl_us));
    ended_.insert(lease.id);
    return {};
  }

  // Call it after the last Add().
  std::uint64_t LeaseOf(const StoreKey& key) {
    if (key.lease != 0) return ended_.contains(key.lease) ? Substitute(1) : key.lease;
    if (key.has_session) return Substitute(kSessionSeconds);
    return key.remaining_ttl_us ? Substitute(Seconds(*key.remaining_ttl_us)) : 0;
  }

  storage::Status Finish() const {
    for (const std::uint64_t seconds : substitutes_) {
      QUORATE_RETURN_IF_ERROR(Put(first_free_id_ + seconds, seconds));
    }
    return {};
  }

 private:
  static constexpr std::uint64_t kSessionSeconds = 60;
  static constexpr std::uint64_t kFreeIds = 1ULL << 32;  // more than the seconds of any key's TTL

  static std::uint64_t Seconds(std::uint64_t microseconds) {
    return std::max<std::uint64_t>((microseconds + 999'999) / 1'000'000, 1);
  }

  // Rounds up by less than 1%, so that any number of keys share a few thousand leases.
  std::uint64_t Substitute(std::uint64_t seconds) {
    std::uint64_t step = 1;
    while (step * 200 <= seconds) step *= 2;
    return first_free_id_ + *substitutes_.insert((seconds + step - 1) / step * step).first;
  }

  storage::Status Put(std::uint64_t id, std::uint64_t seconds) const {
    etcd_format::stored::Lease lease;
    lease.set_id(static_cast<std::int64_t>(id));
    lease.set_ttl(static_cast<std::int64_t>(seconds));
    return put_(etcd_format::kLeaseBucket, etcd_format::EncodeNumber(id),
                lease.SerializeAsString());
  }

  const RowSink& put_;
  std::uint64_t first_free_id_ = 1ULL << 52;
  std::set<std::uint64_t> ended_;
  std::set<std::uint64_t> substitutes_;  // their TTLs
};

storage::Status ExportKeys(const StoreView& view, LeaseExport& leases, const RowSink& put) {
  etcd_format::stored::KeyValue record;
  std::uint64_t rows = 0;  // sub-revisions must be unique, but may have gaps
  std::uint64_t newest = 0;
  const auto put_record = [&](std::uint64_t revision, bool tombstone) {
    newest = std::max(newest, revision);
    return put(etcd_format::kKeyBucket, etcd_format::EncodeRevision({revision, rows++, tombstone}),
               record.SerializeAsString());
  };
  const auto put_key = [&](const StoreKey& key) {
    record.mutable_key()->assign(key.key);
    record.mutable_value()->assign(key.value);
    record.set_create_revision(static_cast<std::int64_t>(key.create_revision));
    record.set_mod_revision(static_cast<std::int64_t>(key.mod_revision));
    record.set_version(static_cast<std::int64_t>(key.version));
    record.set_lease(static_cast<std::int64_t>(leases.LeaseOf(key)));
    return put_record(key.mod_revision, false);
  };
  const auto put_tombstone = [&](std::string_view key) {
    record.Clear();
    record.mutable_key()->assign(key);
    return put_record(view.revision(), true);
  };
  QUORATE_RETURN_IF_ERROR(view.ForEachKey(view.revision(), put_key));
  // A watch may start at the revision of the compaction, and must then get all of its events.
  QUORATE_RETURN_IF_ERROR(view.ForEachDeletion(put_tombstone));
  // etcdutl reports and bumps the revision of the last row. No client can see the empty key.
  return newest < view.revision() ? put_tombstone("") : storage::Status();
}

std::string EncodeStoredUser(const etcd_access::EtcdUser& user) {
  etcd_format::stored::User stored;
  stored.set_name(user.name);
  stored.set_password(user.password_hash);
  for (const std::string& role : user.roles) stored.add_roles(role);
  stored.mutable_options()->set_no_password(user.password_hash.empty() &&
                                            !user.has_native_password);
  return stored.SerializeAsString();
}

std::string EncodeStoredRole(const etcd_access::EtcdRole& role) {
  etcd_format::stored::Role stored;
  stored.set_name(role.name);
  for (const etcd_access::Permission& permission : role.permissions) {
    etcd_format::stored::Permission& added = *stored.add_permissions();
    added.set_type(static_cast<etcd_format::stored::Permission::Type>(permission.type));
    added.set_key(permission.key);
    added.set_range_end(permission.range_end);
  }
  return stored.SerializeAsString();
}

// In etcd, the permission to read would also allow watches.
Access WithoutUnwatchableReads(Access access) {
  for (Role& role : access.roles) {
    for (Grant& grant : role.grants) grant.read = grant.read && grant.watch;
    for (RangeGrant& grant : role.ranges) grant.read = grant.read && grant.watch;
  }
  return access;
}

storage::Status ExportAccess(const StoreView& view, const RowSink& put) {
  const Access access = WithoutUnwatchableReads(internal::FromWire(view.ReadAccess()));
  const etcd_access::Policy policy = etcd_access::ToEtcd(access, view.prefix());
  for (const etcd_access::EtcdUser& user : policy.users) {
    QUORATE_RETURN_IF_ERROR(put(etcd_format::kUsersBucket, user.name, EncodeStoredUser(user)));
  }
  for (const etcd_access::EtcdRole& role : policy.roles) {
    QUORATE_RETURN_IF_ERROR(put(etcd_format::kRolesBucket, role.name, EncodeStoredRole(role)));
  }
  QUORATE_RETURN_IF_ERROR(put(etcd_format::kAuthBucket, etcd_format::kAuthEnabledKey,
                              std::string(1, policy.enabled ? '\1' : '\0')));
  return put(etcd_format::kAuthBucket, etcd_format::kAuthRevisionKey,
             etcd_format::EncodeNumber(std::max<std::uint64_t>(access.index, 1)));
}

// A restore replaces the Raft state. etcd 3.6 recognizes the schema of 3.5 by its presence.
storage::Status ExportMeta(const StoreView& view, const RowSink& put) {
  const std::string revision = etcd_format::EncodeRevision({.main = view.revision()});
  const std::pair<std::string_view, std::string> rows[] = {
      {etcd_format::kFinishedCompactionKey, revision},
      {etcd_format::kScheduledCompactionKey, revision},
      {etcd_format::kConsistentIndexKey, etcd_format::EncodeNumber(view.revision())},
      {etcd_format::kTermKey, etcd_format::EncodeNumber(view.term())},
      {etcd_format::kConfStateKey, R"({"voters":[1]})"}};
  for (const auto& [key, value] : rows) {
    QUORATE_RETURN_IF_ERROR(put(etcd_format::kMetaBucket, key, value));
  }
  return {};
}

}  // namespace

storage::Status ExportRows(const StoreView& view, const RowSink& put) {
  LeaseExport leases(put);
  const auto add_lease = [&](const StoreLease& lease) { return leases.Add(lease); };
  QUORATE_RETURN_IF_ERROR(view.ForEachLease(add_lease));
  QUORATE_RETURN_IF_ERROR(ExportKeys(view, leases, put));
  QUORATE_RETURN_IF_ERROR(leases.Finish());
  QUORATE_RETURN_IF_ERROR(ExportAccess(view, put));
  return ExportMeta(view, put);
}

}  // namespace quorate::etcd_api
