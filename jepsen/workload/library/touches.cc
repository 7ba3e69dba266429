// A transaction beside a touch. The history has no TTLs, so a round follows one new key.
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

milliseconds TtlIf(bool expires) {
  return expires ? milliseconds(std::chrono::hours(1)) : milliseconds(0);
}

// Returns nullopt after a failed read. The TTL is only copied, which is no use of it.
std::optional<Item> ReadInAnyForm(const Actor& actor, Txn& txn, const std::string& key) {
  if (actor.chance.Of(0.4)) {
    const auto got = txn.Get(key);
    if (!got) return std::nullopt;
    return Item{.key = key, .value = got->value, .ttl = got->ttl};
  }
  const auto items = actor.chance.Of(0.5) ? txn.MultiGet({key}) : txn.Scan(Range::Key(key));
  if (!items || items->empty()) return std::nullopt;
  return items->front();
}

}  // namespace

void TransactBesideTouch(const Actor& actor) {
  const std::string key = kPrivate + actor.context.NewValue();
  const bool expires = actor.chance.Of(0.5);
  const bool uses_ttl = actor.chance.Of(0.6);
  if (!actor.client.Put(key, "touched", {.ttl = TtlIf(!expires)})) return;

  Json entry = actor.Begin("Transact beside a touch");
  entry.update({{"key", key}, {"expires", expires}});
  std::optional<bool> touched;
  const auto function = [&](Txn& txn) {
    const std::optional<Item> item = ReadInAnyForm(actor, txn, key);
    if (!item) return;
    if (uses_ttl) entry["saw_ttl"] = item->ttl.has_value();
    if (!touched) touched = actor.client.Touch(key, TtlIf(expires)).has_value();
    txn.Put(key + "/copy", item->value);
  };
  const auto reply = actor.client.Transact(function, {.max_attempts = uses_ttl ? 0 : 1});
  const bool conflicts = !reply && reply.error().code == ErrorCode::kCompareFailed;
  if (!touched.value_or(false) || !(reply || conflicts)) return;
  entry["committed"] = reply.has_value();
  actor.End("touched", std::move(entry));
}

}  // namespace quorate::library
