// Transactions that write a key several times.
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

// Begins and ends with a put of the same key.
std::vector<Change> RepeatedChanges(const Actor& actor, const std::string& value) {
  const std::string first = actor.AnyKey();
  const std::string second = actor.AnyKey();
  const std::string third = actor.AnyKey();
  std::vector<Change> changes{Change::Put(first, value)};
  for (std::uint64_t left = 1 + actor.chance.Below(5); left > 0; --left) {
    const std::string key = actor.OneOf({first, second, third});
    changes.push_back(
        actor.OneOf({Change::Put(key, value), Change::Delete(key), Change::Increment(key, 1)}));
  }
  changes.push_back(Change::Put(first, value));
  return changes;
}

Json DescribeChange(const Change& change) {
  if (change.kind == Change::Kind::kDelete) {
    return Json::array({"delete", Describe(Range::Key(change.key))});
  }
  return Json::array({change.kind == Change::Kind::kPut ? "put" : "increment", change.key});
}

bool Existed(const ChangeResult& result) {
  return result.found;
}

bool Existed(const RangeResult& result) {
  return result.count > 0;
}

template <typename Reply>
void EndRewrite(const Actor& actor, Json entry, const std::vector<Change>& changes,
                const Result<Reply>& reply) {
  Json& steps = entry["steps"];
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (reply) {
      steps.push_back(Json::array({"found", changes[i].key, Existed(reply->results.at(i))}));
    }
    steps.push_back(DescribeChange(changes[i]));
  }
  if (!reply) return actor.EndWrite(std::move(entry), reply.error());
  actor.EndWrite(std::move(entry), reply->write.revision, reply->write.token);
}

}  // namespace

void WriteKeysRepeatedly(const Actor& actor) {
  const std::string value = actor.context.NewValue();
  const std::vector<Change> changes = RepeatedChanges(actor, value);
  const bool as_range = actor.chance.Of(0.4);
  Json entry = actor.Begin(as_range ? "ExecuteRange" : "Execute");
  entry.update({{"value", value}, {"rewrites", true}});
  const WriteOptions options{.timeout = actor.AnyTimeout(),
                             .idempotency_key = actor.chance.Of(0.5) ? value : ""};
  if (!as_range) {
    const auto reply = actor.client.Execute({.then = changes}, options);
    return EndRewrite(actor, std::move(entry), changes, reply);
  }
  RangeTransaction transaction;
  for (const Change& change : changes) transaction.Then(change);
  EndRewrite(actor, std::move(entry), changes, actor.client.ExecuteRange(transaction, options));
}

}  // namespace quorate::library
