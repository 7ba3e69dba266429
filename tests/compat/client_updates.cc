// The calls and options of 0.8.0. Compiling this file is the test.
#include <chrono>
#include <optional>
#include <variant>
#include <vector>

#include "quorate/client.h"

namespace quorate::compat_updates {

// Another alternative would break the visitors of programs.
static_assert(std::variant_size_v<RangeOperation> == 4);

std::int64_t UseBuilder(Client& client, const Lock& lock) {
  RangeTransaction transaction{.when = {lock.Held()}, .then = {Change::Increment("n", 1)}};
  transaction.When(Compare::Number("n", Relation::kLess, 9))
      .When({.keys = "k", .target = RangeCompare::Target::kValue, .or_absent = true})
      .Then(RangePut{.key = "k", .keep_expiry = true}.KeepExpiry())
      .Otherwise(RangePut{.key = "n", .kind = Change::Kind::kIncrement, .by = 1, .attach = false});
  return client.ExecuteRange(transaction).value().results.at(0).number;
}

void UseTransact(Txn& txn) {
  txn.Increment("n", 1);
  txn.Put("k", "v", TxnPutOptions{.keep_expiry = true}.KeepExpiry());
}

// Up to 0.22.0, `ttl` was a std::optional.
std::optional<std::chrono::milliseconds> UseTtls(Txn& txn, UpdateOptions& options) {
  const Result<GetReply> got = txn.Get("k");
  const Result<std::vector<Item>> items = txn.Scan(Range::All());
  options.ttl = got->ttl;
  if (items->front().ttl == std::nullopt || got->ttl.get()) return std::nullopt;
  return items->front().ttl;
}

bool UseNames(Client& client) {
  const auto ignore = [](const auto& /*result*/) {};
  client.AsyncRenewLease(1, ignore);
  client.AsyncTakeStorageSnapshot(ignore);
  client.AsyncReadDiagnostics("db1:7001", "status", ignore);
  return client.RenewLease(1) && client.TakeStorageSnapshot() &&
         client.ReadDiagnostics("db1:7001", "status").error().password_rejected();
}

Options UseRecovery() {
  Options options{.observer = {.on_restore = [] {}}, .recover_after_restore = false};
  return options.RecoverAfterRestore(true);
}

}  // namespace quorate::compat_updates
