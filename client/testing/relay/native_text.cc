#include "client/testing/relay/native_text.h"

#include <utility>

#include "client/common/fnv.h"
#include "client/common/quantity.h"
#include "client/testing/faults/notation.h"

namespace quorate::testing::internal {
namespace {

// Requests.

Range RangeFromWire(const wire::KeyRange& range) {
  return range.has_last() ? Range{range.first(), range.last()} : RangeOfKey(range.first());
}

std::string TtlText(std::uint64_t us) {
  return us == 0 ? "" : "ttl " + FormatDuration(std::chrono::microseconds(us));
}

std::string WrittenKey(const std::string& key, RequestFacts& facts) {
  return ShowAndAdd(RangeOfKey(key), facts.written);
}

// `put` is a Put, a CompareAndSet or a RangePut.
template <typename Put>
std::string ShowPut(const Put& put, RequestFacts& facts, const std::string& more = "") {
  return WrittenKey(put.key(), facts) + " " + ShowValue(put.value()) +
         ShowOptions({TtlText(put.ttl_us()), NumberText("lease", put.lease()),
                      FlagText("attach", put.attach()), more});
}

std::string ShowTouch(const std::string& key, std::uint64_t ttl_us) {
  return ShowKey(key) + ShowOptions({ttl_us == 0 ? "no ttl" : TtlText(ttl_us)});
}

// The name and the arguments of a command or of an operation, if it is one that both can be.
template <typename Message>
std::pair<std::string, std::string> ShowSingleWrite(const Message& one, RequestFacts& facts) {
  facts.accumulates = facts.accumulates || one.has_increment() || one.has_append();
  if (one.has_put()) return {"put", ShowPut(one.put(), facts)};
  if (one.has_delete_()) return {"del", WrittenKey(one.delete_().key(), facts)};
  if (one.has_increment())
    return {"incr",
            WrittenKey(one.increment().key(), facts) + " " + std::to_string(one.increment().by())};
  if (one.has_append())
    return {"append",
            WrittenKey(one.append().key(), facts) + " " + ShowValue(one.append().value())};
  if (one.has_touch()) return {"touch", ShowTouch(one.touch().key(), one.touch().ttl_us())};
  return {};
}

// The subject of a comparison and its operand.
template <typename Comparison>
std::pair<std::string, std::string> CommonTarget(const Comparison& compare) {
  if (compare.has_value()) return {"value", ShowValue(compare.value())};
  if (compare.has_number()) return {"number", std::to_string(compare.number())};
  return {"index", std::to_string(compare.mod_index())};
}

std::pair<std::string, std::string> RangeTarget(const wire::RangeCompare& compare) {
  if (compare.has_create_index())
    return {"create_revision", std::to_string(compare.create_index())};
  if (compare.has_version()) return {"version", std::to_string(compare.version())};
  if (compare.has_lease()) return {"lease", std::to_string(compare.lease())};
  if (compare.has_count()) return {"count", std::to_string(compare.count())};
  if (compare.has_digest()) return {"digest", std::to_string(compare.digest())};
  if (compare.has_unchanged_since())
    return {"unchanged_since", std::to_string(compare.unchanged_since())};
  return CommonTarget(compare);
}

std::string ShowComparison(const std::pair<std::string, std::string>& target,
                           const std::string& keys, int relation) {
  return target.first + "(" + keys + ") " + NameAt(relation, {"=", "!=", "<", ">", "<=", ">="}) +
         " " + target.second;
}

std::string ShowRangePut(const wire::RangePut& put, RequestFacts& facts) {
  if (put.update() == wire::RangePut::TOUCH) return "touch " + ShowTouch(put.key(), put.ttl_us());
  facts.accumulates = facts.accumulates || put.update() != wire::RangePut::NONE;
  if (put.update() == wire::RangePut::INCREMENT)
    return "incr " + WrittenKey(put.key(), facts) + " " + std::to_string(put.by());
  const std::string kept = JoinParts(
      ", ", {FlagText("keep value", put.keep_value()), FlagText("keep lease", put.keep_lease()),
             FlagText("keep expiry", put.keep_expiry())});
  return (put.update() == wire::RangePut::APPEND ? "append " : "put ") + ShowPut(put, facts, kept);
}

std::string ShowRangeRead(const wire::RangeRead& read, RequestFacts& facts) {
  return "get " + ShowAndAdd(RangeFromWire(read.range()), facts.read) +
         ShowOptions({NumberText("limit", read.limit()), NumberText("as of", read.as_of()),
                      FlagText("keys only", read.keys_only()),
                      FlagText("count only", read.count_only()),
                      SortText(read.sort_by(), read.descending()),
                      NumberText("index >=", read.min_mod_index()),
                      NumberText("index <=", read.max_mod_index()),
                      NumberText("create_revision >=", read.min_create_index()),
                      NumberText("create_revision <=", read.max_create_index())});
}

// Shows the steps of both kinds of transaction. Protobuf's parser limits their depth.
struct NativeSteps {
  template <typename Message>
  std::string ShowAll(const Message& transaction, RequestFacts& facts) const {
    return ShowTransaction(transaction.compare(), transaction.then(), transaction.otherwise(),
                           facts, *this);
  }

  std::string operator()(const wire::Compare& compare, RequestFacts& facts) const {
    return ShowComparison(CommonTarget(compare),
                          ShowAndAdd(RangeOfKey(compare.key()), facts.compared),
                          compare.relation());
  }

  std::string operator()(const wire::RangeCompare& compare, RequestFacts& facts) const {
    // An absent key differs from every value, which goes without saying.
    const bool is_obvious = compare.relation() == wire::Compare::NOT_EQUAL;
    return ShowComparison(RangeTarget(compare),
                          ShowAndAdd(RangeFromWire(compare.range()), facts.compared),
                          compare.relation()) +
           FlagText(" or absent", compare.or_absent() && !is_obvious);
  }

  std::string operator()(const wire::Operation& one, RequestFacts& facts) const {
    if (one.has_get()) return "get " + ShowAndAdd(RangeOfKey(one.get()), facts.read);
    const auto [name, arguments] = ShowSingleWrite(one, facts);
    return name + " " + arguments;
  }

  std::string operator()(const wire::RangeOperation& one, RequestFacts& facts) const {
    if (one.has_put()) return ShowRangePut(one.put(), facts);
    if (one.has_delete_())
      return "del " + ShowAndAdd(RangeFromWire(one.delete_().range()), facts.written);
    if (one.has_read()) return ShowRangeRead(one.read(), facts);
    return ShowNested(facts,
                      [&](RequestFacts& inner) { return ShowAll(one.transaction(), inner); });
  }
};

std::string ShowArguments(const wire::Command& command, RequestFacts& facts) {
  if (command.has_transaction()) return NativeSteps().ShowAll(command.transaction(), facts);
  if (command.has_range_transaction())
    return NativeSteps().ShowAll(command.range_transaction(), facts);
  if (command.has_delete_range())
    return ShowAndAdd({command.delete_range().first(), command.delete_range().last()},
                      facts.written);
  if (command.has_compare_and_set()) {
    const wire::CompareAndSet& set = command.compare_and_set();
    facts.compared.Add(RangeOfKey(set.key()));
    return ShowPut(set, facts, FlagText("keep ttl", set.keep_ttl())) +
           (set.has_expected_value() ? " if value = " + ShowValue(set.expected_value())
                                     : " if index = " + std::to_string(set.mod_index()));
  }
  if (command.has_grant_lease())
    return JoinParts(", ", {NumberText("ID", command.grant_lease().id()),
                            TtlText(command.grant_lease().ttl_us())});
  if (command.has_revoke_lease()) return std::to_string(command.revoke_lease().id());
  if (command.has_keep_lease()) return NumberText("lease", command.keep_lease().id());
  if (command.has_open_session()) return TtlText(command.open_session().ttl_us());
  if (command.has_keep_session()) return NumberText("session", command.keep_session().id());
  if (command.has_close_session()) return std::to_string(command.close_session().id());
  return ShowSingleWrite(command, facts).second;
}

std::uint64_t FingerprintOf(wire::Command command) {
  command.clear_session();
  command.clear_opening();
  command.clear_idempotency();
  return Fnv1a64(command.SerializeAsString());
}

// Replies.

std::string ShowWireItem(const wire::ScanPage::Item& item) {
  if (item.is_prefix()) return ShowKey(item.key()) + "*";
  return ShowItem(item.key(), UnlessEmpty(item.value()), item.mod_index());
}

std::string ShowWireChange(const wire::WatchPage::Change& change) {
  const std::string previous =
      change.has_previous() ? " (was " + ShowValue(change.previous()) + ")" : "";
  if (change.previous_only())
    return ShowItem(change.key(), std::nullopt, change.index()) + previous;
  return ShowChange(change.key(), change.deleted(), change.value(), change.index()) + previous;
}

// `one` is a command or an operation.
template <typename Message>
std::string ShowSingleResult(const Message& one, bool found, const std::string& value) {
  if (one.has_increment()) return "now " + ShowValue(value);
  if (one.put().return_previous() || one.delete_().return_previous())
    return "was " + (found ? ShowValue(value) : "absent");
  return FlagText("was absent", !found && (one.has_delete_() || one.has_touch()));
}

std::string ShowStepResult(const wire::Operation& one, const wire::OperationResult& result) {
  if (!one.has_get()) return ShowSingleResult(one, result.found(), result.value());
  return result.found() ? ShowItem(one.get(), result.value(), result.mod_index()) : "absent";
}

std::string ShowStepResult(const wire::RangeOperation& one,
                           const wire::RangeOperationResult& result);

template <typename Request, typename Response>
std::string ShowResults(const Request& transaction, const Response& response) {
  const auto& steps = response.succeeded() ? transaction.then() : transaction.otherwise();
  std::vector<std::string> results;
  for (int at = 0; at < steps.size() && at < response.results_size(); ++at) {
    results.push_back(ShowStepResult(steps[at], response.results(at)));
  }
  return ShowBranch(response.succeeded(), results);
}

std::string ShowStepResult(const wire::RangeOperation& one,
                           const wire::RangeOperationResult& result) {
  if (one.has_transaction()) return ShowResults(one.transaction(), result.transaction());
  const ShortList items = ShowEach(result.items(), ShowWireItem);
  const bool found = result.count() != 0;
  if (one.has_read()) {
    const bool gets_key = !one.read().range().has_last() && !one.read().count_only();
    if (gets_key) return result.items().empty() ? "absent" : items.Text();
    return ShowPage(items, result.count(), result.more());
  }
  if (one.delete_().range().has_last())
    return JoinParts(": ", {std::to_string(result.count()) + " deleted", items.Text()});
  if (one.put().update() == wire::RangePut::INCREMENT)
    return "now " + ShowValue(std::to_string(result.number()));
  if (!found && (one.has_delete_() || one.put().update() == wire::RangePut::TOUCH))
    return "was absent";
  return result.items().empty() ? "" : "was " + items.Text();
}

std::string ShowWriteResult(const wire::Command& command, bool found,
                            const wire::WriteResult& result) {
  if (command.has_transaction()) return ShowResults(command.transaction(), result);
  if (command.has_range_transaction())
    return ShowResults(command.range_transaction(), result.range_transaction());
  return "ok" + ShowOptions({ShowSingleResult(command, found, result.value()),
                             FlagText(std::to_string(result.deleted()) + " deleted",
                                      command.has_delete_range()),
                             FlagText("more follow", !result.resume().empty()),
                             NumberText("lease", result.lease())});
}

std::string ShowLeases(const wire::LeasePage& page) {
  const auto show = [](const wire::LeasePage::Lease& lease) {
    return std::to_string(lease.id()) + ShowOptions({TtlText(lease.remaining_us())});
  };
  return ShowEach(page.leases(), show).TextWithCount("lease") +
         ShowOptions({ShowEach(page.keys(), ShowKey).Text(),
                      FlagText("more follow", page.next_id() != 0 || !page.next_key().empty())});
}

std::string ShowReadResult(wire::FrameType type, const wire::ReplyHeader& header,
                           std::string_view body) {
  if (type == wire::FrameType::kGet)
    return header.found() ? ShowValue(body) + ShowModified(header.mod_index()) : "absent";
  if (type == wire::FrameType::kLeases) return ShowLeases(Decode<wire::LeasePage>(body));
  if (type == wire::FrameType::kHistory) {
    const auto page = Decode<wire::HistoryPage>(body);
    return ShowEach(page.versions(), ShowWireChange).TextWithCount("version") +
           ShowOptions(
               {NumberText("floor", page.status().floor()), FlagText("more follow", page.more())});
  }
  const auto page = Decode<wire::ScanPage>(body);
  return ShowPage(ShowEach(page.items(), ShowWireItem), page.count(),
                  page.cursor() != 0 || !page.resume().empty());
}

}  // namespace

void ShowCommand(const wire::Command& command, CallText& text) {
  const wire::SessionRef& session = command.session();
  const bool is_guarded = !session.guard_key().empty();
  text.detail = ShowArguments(command, text.facts);
  text.detail += ShowOptions(
      {NumberText("session", session.id()), NumberText("write", session.seq()),
       is_guarded ? "under lock " + ShowKey(session.guard_key()) : "",
       command.has_idempotency() ? "idempotency key " + ShowKey(command.idempotency().key()) : ""});
  if (is_guarded) text.facts.compared.Add(RangeOfKey(session.guard_key()));
  text.facts.fingerprint = FingerprintOf(command);
  text.facts.is_deduplicated = command.has_session() || command.has_idempotency();
  text.is_notable = command.has_grant_lease() || command.has_revoke_lease();
}

CallText TextOfScan(std::string client, const wire::ScanRequest& scan) {
  CallText text{std::move(client), "scan", scan.first()};
  text.detail =
      ShowAndAdd({scan.first(), scan.last()}, text.facts.read) +
      ShowOptions({NumberText("limit", scan.limit()), FlagText("keys only", scan.keys_only()),
                   FlagText("count only", scan.count_only()),
                   FlagText("descending", scan.descending()),
                   scan.separator().empty() ? "" : "separator " + ShowValue(scan.separator())});
  return text;
}

CallText TextOfWatch(std::string client, const wire::WatchRequest& watch) {
  CallText text{std::move(client), "watch", watch.first()};
  text.detail = ShowAndAdd({watch.first(), watch.last()}, text.facts.read);
  if (watch.has_from()) text.facts.position = watch.from().index();
  return text;
}

Answer::Status StatusOfError(wire::Code code) {
  if (code == wire::COMPARE_FAILED || code == wire::KEY_NOT_FOUND)
    return Answer::Status::kConditionFalse;
  if (code == wire::COMPACTED) return Answer::Status::kCompacted;
  const bool has_ended =
      code == wire::LEASE_NOT_FOUND || code == wire::SESSION_EXPIRED || code == wire::LOCK_LOST;
  return has_ended ? Answer::Status::kLeaseEnded : Answer::Status::kError;
}

Answer AnswerOfError(const wire::Error& error) {
  return {wire::Code_Name(error.code()), StatusOfError(error.code())};
}

Answer AnswerOfWrite(const wire::Command& command, const wire::ReplyHeader& header,
                     const wire::WriteResult& result, bool succeeded) {
  const std::uint64_t index = header.certificate().applied_index();
  const std::string text = ShowWriteResult(command, header.found(), result) + AtIndex(index);
  if (header.repeated()) return {"repeated: " + text, Answer::Status::kRepeated, index};
  return {text, succeeded ? Answer::Status::kOk : Answer::Status::kConditionFalse, index};
}

Answer AnswerOfRead(wire::FrameType type, const wire::ReplyHeader& header, std::string_view body) {
  if (header.has_error()) return AnswerOfError(header.error());
  const std::uint64_t index = header.certificate().applied_index();
  return {ShowReadResult(type, header, body) + AtIndex(index), Answer::Status::kOk, index};
}

Answer AnswerOfWatch(const wire::WatchPage& page) {
  ChangeList changes;
  for (const auto& change : page.changes())
    changes.Add(change.key(), change.index(), ShowWireChange(change));
  return changes.ToAnswer();
}

}  // namespace quorate::testing::internal
