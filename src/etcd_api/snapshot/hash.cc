#include "src/etcd_api/snapshot/hash.h"

#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "base/crc32c.h"
#include "client/proto/wire.pb.h"

namespace quorate::etcd_api {
namespace {

// Members of different releases compare the result, so the input must not change.
class StoreHash {
 public:
  explicit StoreHash(const StoreTask& task) : task_(task) {}

  std::uint32_t value() const { return crc_; }

  storage::Status AddKeys(std::uint64_t revision) {
    return task_.view->ForEachKey(revision, [this](const StoreKey& key) {
      AddNumbers({key.key.size(), key.value.size(), key.create_revision, key.mod_revision,
                  key.version, key.lease});
      AddBytes(key.key);
      AddBytes(key.value);
      return task_.job.Check();
    });
  }

  storage::Status AddEverything() {
    QUORATE_RETURN_IF_ERROR(AddKeys(task_.view->revision()));
    AddBytes(task_.view->ReadAccess().SerializeAsString());
    return task_.view->ForEachLease([this](const StoreLease& lease) {
      AddNumbers({lease.id, lease.ttl_us});
      return task_.job.Check();
    });
  }

 private:
  void AddBytes(std::string_view bytes) { crc_ = storage::Crc32c(bytes, crc_); }
  void AddNumbers(std::initializer_list<std::uint64_t> numbers) {
    AddBytes(
        {reinterpret_cast<const char*>(numbers.begin()), numbers.size() * sizeof(std::uint64_t)});
  }

  const StoreTask& task_;
  std::uint32_t crc_ = 1;  // JSON would omit the 0 of an empty store
};

}  // namespace

Status SendHash(StoreTask& task) {
  StoreHash hash(task);
  if (const auto added = hash.AddEverything(); !added) return StoreStatus(added);
  pb::HashResponse response;
  *response.mutable_header() = task.header;
  response.set_hash(hash.value());
  task.job.Send({response.SerializeAsString()});
  return {};
}

Status SendHashKv(StoreTask& task) {
  pb::HashKVRequest request;
  if (!request.ParseFromString(task.request)) {
    return MalformedRequestStatus();
  }
  const StoreView& view = *task.view;
  const std::uint64_t revision =
      request.revision() > 0 ? static_cast<std::uint64_t>(request.revision()) : view.revision();
  if (revision > view.revision()) {
    return EtcdError(Code::kOutOfRange, "mvcc: required revision is a future revision");
  }
  if (revision < view.revision() && view.IsCompacted(revision)) {
    return EtcdError(Code::kOutOfRange, "mvcc: required revision has been compacted");
  }
  StoreHash hash(task);
  if (const auto added = hash.AddKeys(revision); !added) return StoreStatus(added);
  pb::HashKVResponse response;
  *response.mutable_header() = task.header;
  response.set_hash(hash.value());
  response.set_compact_revision(view.floor() > 1 ? static_cast<std::int64_t>(view.floor()) : -1);
  response.set_hash_revision(static_cast<std::int64_t>(revision));
  task.job.Send({response.SerializeAsString()});
  return {};
}

}  // namespace quorate::etcd_api
