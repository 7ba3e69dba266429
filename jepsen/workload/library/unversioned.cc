// Puts and comparisons of a key without history. The ledger does not cover it, so a round follows
// one new key for as long as its writes succeed.
#include <cstdint>
#include <string>
#include <utility>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

// Records whether the version is greater than 0, which tests existence, or greater than 1.
void CompareVersion(const Actor& actor, const std::string& key, int puts) {
  const std::uint64_t operand = actor.chance.Below(2);
  Json entry = actor.Begin("A comparison of a version");
  entry.update({{"key", key}, {"puts", puts}, {"greater_than", operand}});
  RangeTransaction transaction;
  transaction.When(RangeCompare::Version(Range::Key(key), Relation::kGreater, operand));
  const auto reply = actor.client.ExecuteRange(transaction);
  if (reply) {
    entry.update({{"holds", reply->succeeded}, {"index", reply->write.revision}});
  } else if (reply.error().code != ErrorCode::kInvalid) {
    return;
  }
  actor.End("unversioned-compare", std::move(entry));
}

bool PutBlindly(const Actor& actor, const std::string& key, int puts) {
  Json entry = actor.Begin("Put");
  const auto reply = actor.client.Put(key, "value");
  if (!reply) return false;
  entry.update({{"key", key}, {"puts", puts}, {"found", Describe(reply->found)}});
  actor.End("unversioned-put", std::move(entry));
  return true;
}

}  // namespace

void UseKeyWithoutHistory(const Actor& actor) {
  constexpr int kPuts = 3;
  const std::string key = kUnversioned + actor.context.NewValue();
  for (int puts = 0; puts < kPuts; ++puts) {
    CompareVersion(actor, key, puts);
    if (!PutBlindly(actor, key, puts)) return;
  }
}

}  // namespace quorate::library
