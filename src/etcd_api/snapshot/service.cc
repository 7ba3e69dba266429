#include "src/etcd_api/snapshot/service.h"

#include <chrono>
#include <string>
#include <vector>

#include "src/etcd_api/snapshot/contents.h"
#include "src/etcd_api/snapshot/hash.h"
#include "src/etcd_api/snapshot/snapshot_file.h"
#include "src/etcd_api/snapshot/store_call.h"

namespace quorate::etcd_api {
namespace {

constexpr std::size_t kSnapshotWorkers = 2;
constexpr std::size_t kHashWorkers = 1;
constexpr std::size_t kSnapshotBlobBytes = 32 << 10;  // as in etcd
// A client may take longer for one part of the file only while no other snapshot waits.
constexpr std::chrono::seconds kSnapshotPartTimeout{10};

std::vector<std::string> EncodeBlobs(pb::SnapshotResponse response, std::string_view bytes,
                                     std::uint64_t remaining) {
  std::vector<std::string> messages;
  while (!bytes.empty()) {
    response.mutable_blob()->assign(bytes.substr(0, kSnapshotBlobBytes));
    bytes.remove_prefix(response.blob().size());
    response.set_remaining_bytes(remaining + bytes.size());
    messages.push_back(response.SerializeAsString());
  }
  return messages;
}

storage::Status SendSnapshot(StoreTask& task, Scratch& scratch, JobQueue& queue,
                             const std::string& version) {
  pb::SnapshotResponse common;
  *common.mutable_header() = task.header;
  common.set_version(version);
  SnapshotFile file(scratch);
  const auto put = [&](std::string_view bucket, std::string_view key, std::string_view value) {
    return task.job.Check().and_then([&] { return file.Put(bucket, key, value); });
  };
  QUORATE_RETURN_IF_ERROR(ExportRows(*task.view, put));
  task.view = nullptr;

  const auto may_continue = [&] {
    return task.job.Check().and_then([&] { return file.CheckSpace(); });
  };
  const auto patience = [&](Job::Clock::duration waited) -> storage::Status {
    if (waited < kSnapshotPartTimeout || queue.CountWaiting() == 0) return may_continue();
    return storage::Fail(storage::ErrorCode::kExpired,
                         "the snapshot was read too slowly while others waited. Take it again");
  };
  const auto send = [&](std::string_view bytes, std::uint64_t remaining) -> storage::Status {
    QUORATE_RETURN_IF_ERROR(task.job.Flush(patience));
    task.job.Send(EncodeBlobs(common, bytes, remaining));
    return {};
  };
  QUORATE_RETURN_IF_ERROR(file.Write(may_continue, send));
  // The last part keeps its worker too, so the number of workers bounds the unsent parts.
  return task.job.Flush(patience);
}

}  // namespace

void AddSnapshotMethods(const Node& node, MethodTable& table) {
  const auto snapshots = node.shared->Get<JobQueue>("snapshots", "etcd snapshot", kSnapshotWorkers);
  const auto start_snapshot = [snapshots](const ExchangePtr& exchange) {
    const auto work = [&store = *exchange->node.store, &queue = *snapshots,
                       version = ClusterVersionOf(exchange->node.version)](StoreTask& task) {
      return StoreStatus(SendSnapshot(task, store, queue, version));
    };
    return StartStoreCall(exchange, {.queue = *snapshots, .is_backup = true, .work = work});
  };
  table.Add("/etcdserverpb.Maintenance/Snapshot", {.start = start_snapshot});

  const auto hashes = node.shared->Get<JobQueue>("hashes", "etcd hash", kHashWorkers);
  const auto add_hash = [&](std::string_view name, Status (*work)(StoreTask&)) {
    const auto start = [hashes, work](const ExchangePtr& exchange) {
      return StartStoreCall(exchange, {.queue = *hashes, .is_backup = false, .work = work});
    };
    table.Add(name, {.start = start});
  };
  add_hash("/etcdserverpb.Maintenance/Hash", SendHash);
  add_hash("/etcdserverpb.Maintenance/HashKV", SendHashKv);
}

}  // namespace quorate::etcd_api
