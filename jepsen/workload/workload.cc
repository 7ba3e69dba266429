#include "jepsen/workload/workload.h"

#include <algorithm>
#include <array>

namespace quorate::workload {
namespace {

constexpr std::array kKinds = {
    Kind{"register", "register", "writes, deletes and reads of single keys", MakeRegister},
    Kind{"cas", "register", "compare-and-set by value and by revision, and reads", MakeCas},
    Kind{"append", "append", "appends that return the previous value, and reads", MakeAppend},
    Kind{"counter", "counter", "increments and reads", MakeCounter},
    Kind{"idempotent", "counter", "increments that are retried with an idempotency key, and reads",
         MakeIdempotentCounter},
    Kind{"set", "set", "inserts of new keys, and scans", MakeSet},
    Kind{"bank", "bank", "transactional transfers, and reads of all accounts", MakeBank},
    Kind{"transact", "ranges",
         "Client::Transact with range reads, inserts and deletes, checked for phantoms",
         MakeTransact},
    Kind{"lock", "lock", "fair locks with guarded writes, and a resource that checks the fencing token",
         MakeLock},
    Kind{"lock-unfenced", "lock",
         "the lock workload without the fencing check (expected to be invalid)",
         MakeUnfencedLock},
    Kind{"election", "election", "campaigns, guarded writes, resignations and observers",
         MakeElection},
    Kind{"expiry", "expiry", "keys with a TTL, read until long after they expire", MakeExpiry},
    Kind{"watch", "watch", "writes and deletes, resumed watches, and long-lived watches and Mirrors",
         MakeWatch},
    Kind{"global", "register",
         "strong-local gets, multi-gets and scans, writes, and changes of the global prefixes",
         MakeGlobal},
    Kind{"mixed", "register", "register, cas and Update operations on the same few keys", MakeMixed},
    Kind{"reads", "register", "mostly reads that any node may answer, which must not be slow",
         MakeReads},
};

}  // namespace

std::span<const Kind> Kinds() {
  return kKinds;
}

const Kind* KindNamed(std::string_view name) {
  const auto found = std::find_if(kKinds.begin(), kKinds.end(),
                                  [&](const Kind& kind) { return kind.name == name; });
  return found == kKinds.end() ? nullptr : &*found;
}

awaitable<void> ReadOrWrite(Worker& worker, Keys& keys, Form form,
                            awaitable<void> (*write)(Worker&, std::string key)) {
  const bool local = worker.run().settings.reads_locally();
  if (worker.chance().Of(local ? 0.92 : 0.5)) {
    co_return co_await worker.Read(keys.ForRead(worker.chance()), form);
  }
  const std::string key = keys.ForWrite(worker.chance());
  co_await write(worker, key);
  if (local) co_await worker.Read(key, form, kStrongLocal);
}

awaitable<void> ReadAll(Worker& worker, std::vector<std::string> keys, Form form) {
  for (const std::string& key : keys) co_await worker.Read(key, form, kStrong);
}

}  // namespace quorate::workload
