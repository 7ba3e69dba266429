#include "src/format/transaction.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate {
namespace {

Json RangeItemsToJson(const std::vector<Item>& items, bool keys_only) {
  Json array = Json::array();
  for (const Item& item : items) AddScanItem(array.emplace_back(), item, keys_only);
  return array;
}

Json StartResult(std::string_view operation, const KeyOrRange& keys, bool found) {
  Json json;
  json["operation"] = operation;
  if (!keys.last) AddBytes(json, "key", keys.first);
  json["found"] = found;
  return json;
}

Json ResultToJson(const RangePut& put, const RangeResult& result) {
  Json json = StartResult(NameOf(put.kind), put.key, result.count > 0);
  if (put.kind == Change::Kind::kIncrement) json["value"] = std::to_string(result.number);
  if (put.return_previous) json["previous_items"] = RangeItemsToJson(result.items, false);
  return json;
}

Json ResultToJson(const RangeDelete& del, const RangeResult& result) {
  Json json = StartResult("del", del.keys, result.count > 0);
  json["deleted"] = result.count;
  if (del.return_previous) json["previous_items"] = RangeItemsToJson(result.items, false);
  return json;
}

Json ResultToJson(const RangeRead& read, const RangeResult& result) {
  const bool found = read.count_only ? result.count > 0 : !result.items.empty();
  Json json = StartResult("get", read.keys, found);
  if (read.keys.last || read.count_only) json["count"] = result.count;
  if (read.count_only) return json;
  if (read.keys.last) {
    json["more"] = result.more;
    json["items"] = RangeItemsToJson(result.items, read.keys_only);
  } else {
    AddScanItem(json, found ? result.items.front() : Item{.key = read.keys.first}, read.keys_only);
  }
  return json;
}

void AddBranchResults(Json& json, const RangeTransaction& transaction, bool succeeded,
                      const std::vector<RangeResult>& results);

// NOLINTBEGIN(misc-no-recursion): the parsers limit the depth
Json ResultToJson(const NestedTransaction& nested, const RangeResult& result) {
  Json json;
  json["operation"] = "txn";
  AddBranchResults(json, nested.get(), result.succeeded, result.results);
  return json;
}

void AddBranchResults(Json& json, const RangeTransaction& transaction, bool succeeded,
                      const std::vector<RangeResult>& results) {
  const auto& branch = succeeded ? transaction.then : transaction.otherwise;
  Json array = Json::array();
  for (std::size_t i = 0; i < std::min(branch.size(), results.size()); ++i) {
    array.push_back(
        std::visit([&](const auto& step) { return ResultToJson(step, results[i]); }, branch[i]));
  }
  json["succeeded"] = succeeded;
  json["results"] = std::move(array);
}
// NOLINTEND(misc-no-recursion)

}  // namespace

Parsed<SortBy> ParseSortBy(std::string_view text) {
  if (text == "key") return SortBy::kKey;
  if (text == "value") return SortBy::kValue;
  if (text == "index") return SortBy::kRevision;
  if (text == "version") return SortBy::kVersion;
  if (text == "create-revision" || text == "create_revision") return SortBy::kCreateRevision;
  return std::unexpected(Quoted(text) +
                         " is not one of key, value, index, version and create-revision");
}

void AddTransactionResults(Json& json, const RangeTransaction& transaction,
                           const RangeTransactionReply& reply) {
  AddBranchResults(json, transaction, reply.succeeded, reply.results);
}

}  // namespace quorate
