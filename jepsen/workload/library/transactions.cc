// Update() and Transact(). An entry lists the reads and writes of the function's last run.
#include <boost/asio/use_future.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

constexpr int kTransactionsPerRound = 10;

// Causes a conflict, if the function has read the key.
void Interfere(const Actor& actor, const std::string& key) {
  constexpr milliseconds kTimeout{100};  // The other site may be cut off.
  if (key.starts_with(kPrivate)) return;
  Client& rival = actor.ClientAtOtherSite();
  static_cast<void>(actor.chance.Of(0.3)
                        ? rival.Delete(key, {.timeout = kTimeout})
                        : rival.Put(key, actor.context.NewValue(), {.timeout = kTimeout}));
}

void UpdateKey(const Actor& actor, const Session& session, const std::string& key) {
  const std::string value = actor.context.NewValue();
  const auto next = actor.OneOf<NewValue>({value, value, value, NewValue::Delete(), std::nullopt});
  Json entry = actor.BeginPut("Update", key, value);
  const auto function = [&](const std::optional<std::string>& current) {
    Json& steps = entry["steps"] = Json::array();
    steps.push_back(Json::array({"get", key, current ? Json(*current) : Json()}));
    if (next.kind == NewValue::Kind::kPut) steps.push_back(Json::array({"put", key}));
    if (next.kind == NewValue::Kind::kDelete) {
      steps.push_back(Json::array({"delete", Describe(Range::Key(key))}));
    }
    if (actor.chance.Of(0.3)) Interfere(actor, key);
    return NewValue(next);
  };
  const auto reply = actor.client.Update(
      key, function, {.timeout = actor.Millis({0, 50, 2000, 4000}), .session = session});
  if (!reply) return actor.EndWrite(std::move(entry), reply.error());
  entry["committed"] = reply->changed;
  const bool has_put = reply->changed && reply->found;
  actor.EndWrite(std::move(entry), has_put ? reply->revision : reply->token.index, reply->token);
}

Json DescribeGet(const std::string& key, const GetReply& got) {
  return Json::array({"get", key, got.found ? Json(got.value) : Json()});
}

// Returns the step's description, which is null after a failed read.
Json ReadInTransaction(const Actor& actor, Txn& txn, const std::string& key) {
  if (actor.chance.Of(0.5)) {
    const auto got = txn.Get(key);
    return got ? DescribeGet(key, *got) : Json();
  }
  const Range range = actor.AnyRange();
  const TxnScanOptions options{.limit = actor.chance.Below(4), .keys_only = actor.chance.Of(0.2)};
  const auto items = txn.Scan(range, options);
  if (!items) return {};
  return Json::array({"scan", Describe(range), options.limit, options.keys_only, Describe(*items)});
}

Json WriteInTransaction(const Actor& actor, Txn& txn, const std::string& key,
                        const std::string& value) {
  if (actor.chance.Of(0.5)) {
    txn.Put(key, value);
    return Json::array({"put", key});
  }
  if (actor.chance.Of(0.5)) {
    txn.Increment(key, 1);
    return Json::array({"increment", key});
  }
  const bool single = actor.chance.Of(0.5);
  single ? txn.Delete(key) : txn.DeleteRange(Range::Prefix(key));
  return Json::array({"delete", Describe(single ? Range::Key(key) : Range::Prefix(key))});
}

// The steps concern few keys, so that they meet the transaction's own writes.
Json RunSteps(const Actor& actor, Txn& txn, const std::string& focus, const std::string& value) {
  Json steps = Json::array();
  const bool is_private = focus.starts_with(kPrivate);
  if (is_private || actor.chance.Of(0.2)) {  // The commit of a read-modify-write may be resent.
    const auto got = txn.Get(focus);
    if (!got) return steps;
    txn.Put(focus, value);
    steps.push_back(DescribeGet(focus, *got));
    steps.push_back(Json::array({"put", focus}));
    if (is_private) return steps;
  }
  for (std::uint64_t left = 2 + actor.chance.Below(4); left > 0; --left) {
    const std::string key = actor.chance.Of(0.5) ? focus : actor.AnyKey();
    Json step = actor.chance.Of(0.45) ? ReadInTransaction(actor, txn, key)
                                      : WriteInTransaction(actor, txn, key, value);
    if (step.is_null()) break;
    steps.push_back(std::move(step));
  }
  return steps;
}

void TransactOnKeys(const Actor& actor, const Session& session, const std::string& focus) {
  const std::string value = actor.context.NewValue();
  const bool blocking = actor.chance.Of(0.6);
  const bool aborts = actor.chance.Of(0.05);
  Json entry = actor.BeginPut(blocking ? "Transact" : "AsyncTransact", focus, value);
  const TransactFunction function = [&, seed = actor.chance.Below(1U << 30)](Txn& txn) {
    Chance same_steps(seed);
    entry["steps"] = RunSteps({actor.context, same_steps, actor.number}, txn, focus, value);
    if (aborts) txn.Abort();
    if (blocking && actor.chance.Of(0.4)) Interfere(actor, focus);
  };
  const TransactOptions options{.timeout = actor.Millis({0, 50, 2000, 4000}),
                                .session = session,
                                .max_attempts = actor.OneOf({0, 0, 0, 2})};
  const auto reply =
      blocking ? actor.client.Transact(function, options)
               : actor.client.AsyncTransact(function, options, boost::asio::use_future).get();
  if (reply) entry.update({{"committed", reply->committed}, {"aborted", aborts}});
  actor.EndWrite(std::move(entry), reply);
}

// Only the last call is recorded, because its result must account for the earlier one. Its function
// would abort after that one's commit, and the checker finds an abort whose value was stored.
void TransactRepeatedly(const Actor& actor, const Session& session, const std::string& key) {
  const std::string value = actor.context.NewValue();
  Json entry = actor.BeginPut("Transact with an idempotency key", key, value);
  const auto function = [&](Txn& txn) {
    const auto got = txn.Get(key);
    if (!got || got->value == value) return txn.Abort();
    txn.Put(key, value);
    if (actor.chance.Of(0.4)) Interfere(actor, key);
  };
  const auto transact = [&] {
    return actor.client.Transact(function, {.timeout = actor.AnyTimeout(),
                                            .session = session,
                                            .max_attempts = actor.OneOf({0, 1}),
                                            .idempotency_key = value});
  };
  static_cast<void>(transact());
  const auto reply = transact();
  if (reply) entry["committed"] = reply->committed;
  actor.EndWrite(std::move(entry), reply);
}

}  // namespace

void UpdateOrTransact(const Actor& actor) {
  const Session session =
      actor.chance.Of(0.25) ? actor.client.OpenSession().value_or(Session()) : Session();
  // On a slow link, only a write without rivals is likely to succeed before its reply is lost.
  const std::string own_key = actor.context.Track(kPrivate + actor.context.NewValue());
  const bool contends = actor.chance.Of(0.5);
  for (int i = 0; i < kTransactionsPerRound && !actor.context.stopping(); ++i) {
    const std::string key = contends ? actor.AnyKey() : own_key;
    if (actor.chance.Of(0.15)) {
      TransactRepeatedly(actor, session, key);
    } else {
      actor.chance.Of(0.4) ? UpdateKey(actor, session, key) : TransactOnKeys(actor, session, key);
    }
    actor.PauseUpTo(milliseconds(200));
  }
}

}  // namespace quorate::library
