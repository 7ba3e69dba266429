// The handler for transactions. The body is the JSON form of the input of `quorate txn`:
//
//   {"if": [COMPARISON...], "then": [OPERATION...], "else": [OPERATION...]}
//
// A comparison tests "value", "number", "index" or "exists". "is" is = (default), !=, <, <=, >
// or >=.
//
//   {"key": "owner", "value": "alice"}
//   {"key": "stock", "is": ">", "number": 0}
//   {"key": "sold/17", "exists": false}
//
// An operation is put, del, incr, append, get or touch. put and touch take "ttl_ms", where 0 means
// no expiry.
//
//   {"operation": "incr", "key": "stock", "by": -1}
//
// Bytes that are not UTF-8 are passed as "key_base64" and "value_base64". The operation txn has its
// own "if", "then" and "else", and range_parts.h has the parts with ranges and options.
#include "src/format/transaction.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "client/tool_calls.h"
#include "src/format/input_limits.h"
#include "src/http_api/exchange.h"
#include "src/http_api/parsing/json_body.h"
#include "src/http_api/parsing/range_parts.h"

namespace quorate::http_api {
namespace {

// Comparisons.

Parsed<Compare> ParseKeyCompare(const Input& object) {
  if (CountFields(object, {"value", "value_base64", "number", "index", "exists"}) != 1) {
    return ParseFailure("needs exactly one of value, value_base64, number, index and exists");
  }
  auto key = BytesIn(object, "key");
  if (!key) return ParseFailure(key.error());
  const auto relation = RelationIn(object);
  if (!relation) return ParseFailure(relation.error());
  if (const auto exists = object.find("exists"); exists != object.end()) {
    if (!exists->is_boolean() || object.contains("is"))
      return ParseFailure("needs true or false in \"exists\", without an \"is\" field");
    return exists->get<bool>() ? Compare::Exists(*std::move(key))
                               : Compare::Missing(*std::move(key));
  }
  if (object.contains("number")) {
    return NumberIn(object, "number").transform([&](std::int64_t number) {
      return Compare::Number(*key, *relation, number);
    });
  }
  if (object.contains("index")) {
    FieldReader fields(object);
    const std::uint64_t index = fields.Natural("index");
    return fields.Finish(Compare::Revision(*std::move(key), *relation, index));
  }
  return BytesIn(object, "value").transform([&](const std::string& value) {
    return Compare::Value(*key, *relation, value);
  });
}

Parsed<RangeCompare> ParseCompare(const Input& object) {
  const auto plain = ValidateFieldNames(
      object, {"key", "key_base64", "is", "value", "value_base64", "number", "index", "exists"});
  if (plain) return ParseKeyCompare(object);
  return object.contains("number") ? ParseFailure(plain.error()) : ParseRangeCompare(object);
}

// Operations.

std::optional<Change::Kind> KindIn(const Input& object) {
  const auto name = object.find("operation");
  if (name == object.end()) return std::nullopt;
  for (const Change::Kind kind :
       {Change::Kind::kPut, Change::Kind::kDelete, Change::Kind::kGet, Change::Kind::kIncrement,
        Change::Kind::kAppend, Change::Kind::kTouch}) {
    if (*name == NameOf(kind)) return kind;
  }
  return std::nullopt;
}

Validation<> ValidateChangeFields(const Input& object) {
  return ValidateFieldNames(
      object, {"operation", "key", "key_base64", "value", "value_base64", "by", "ttl_ms"});
}

Parsed<Change> ParseChange(const Input& object) {
  const auto kind = KindIn(object);
  if (!kind) return ParseFailure("needs an operation: put, del, incr, append, get, touch or txn");
  auto key = BytesIn(object, "key");
  if (!key) return ParseFailure(key.error());
  Change change{.kind = *kind, .key = *std::move(key)};
  const bool sets = *kind == Change::Kind::kPut || *kind == Change::Kind::kAppend;
  if (CountFields(object, {"value", "value_base64"}) != (sets ? 1 : 0)) {
    return ParseFailure(sets ? "needs exactly one of value and value_base64"
                             : "has a value, but its operation does not take one");
  }
  if (object.contains("by") && *kind != Change::Kind::kIncrement) {
    return ParseFailure("has the field \"by\", which applies only to incr");
  }
  const bool touches = *kind == Change::Kind::kTouch;
  if (object.contains("ttl_ms") || touches) {
    if (!touches && *kind != Change::Kind::kPut) {
      return ParseFailure("has the field \"ttl_ms\", which applies only to put and touch");
    }
    const auto ttl_ms = NumberIn(object, "ttl_ms");
    if (!ttl_ms) return ParseFailure(ttl_ms.error());
    change.ttl = std::chrono::milliseconds(*ttl_ms);
  }
  if (sets) {
    auto value = BytesIn(object, "value");
    if (!value) return ParseFailure(value.error());
    change.value = *std::move(value);
  }
  if (*kind == Change::Kind::kIncrement) {
    const auto by = object.contains("by") ? NumberIn(object, "by") : 1;
    if (!by) return ParseFailure(by.error());
    change.by = *by;
  }
  return change;
}

// NOLINTBEGIN(misc-no-recursion): ParseNested() limits the depth
Parsed<RangeTransaction> ParseSections(const Input& object, std::size_t depth);

Parsed<RangeOperation> ParseNested(const Input& object, std::size_t depth) {
  if (const auto valid = ValidateFieldNames(object, {"operation", "if", "then", "else"}); !valid) {
    return ParseFailure(valid.error());
  }
  if (depth > input_limits::kMaxTransactionDepth) {
    return ParseFailure("exceeds the limit of " + std::to_string(depth - 1) + " nested levels");
  }
  auto nested = ParseSections(object, depth);
  if (!nested) return ParseFailure("is a transaction in which " + nested.error());
  return RangeOperation(NestedTransaction(*std::move(nested)));
}

Parsed<RangeOperation> ParseOperation(const Input& object, std::size_t depth) {
  if (const auto name = object.find("operation"); name != object.end() && *name == "txn") {
    return ParseNested(object, depth + 1);
  }
  const auto plain = ValidateChangeFields(object);
  if (plain) {
    return ParseChange(object).transform(
        [](const Change& change) -> RangeOperation { return change; });
  }
  const auto kind = KindIn(object);
  if (kind == Change::Kind::kPut) return ParseRangePut(object);
  if (kind == Change::Kind::kDelete) return ParseRangeDelete(object);
  if (kind == Change::Kind::kGet) return ParseRangeRead(object);
  return ParseFailure(plain.error());
}

// Appends the items of one section to `out`. Returns an error message, or nullopt on success.
template <typename T, typename Parse>
std::optional<std::string> ParseSection(const Input& body, const std::string& name,
                                        const Parse& parse, std::vector<T>& out) {
  const auto section = body.find(name);
  if (section == body.end()) return std::nullopt;
  if (!section->is_array()) return Quoted(name) + " must be an array";
  for (const Input& object : *section) {
    auto item = object.is_object() ? parse(object) : Parsed<T>(ParseFailure("must be an object"));
    if (!item) {
      return "item " + std::to_string(out.size() + 1) + " of " + Quoted(name) + " " + item.error();
    }
    out.push_back(*std::move(item));
  }
  return std::nullopt;
}

Parsed<RangeTransaction> ParseSections(const Input& object, std::size_t depth) {
  const auto parse_operation = [depth](const Input& one) { return ParseOperation(one, depth); };
  RangeTransaction parts;
  auto error = ParseSection(object, "if", ParseCompare, parts.when);
  if (!error) error = ParseSection(object, "then", parse_operation, parts.then);
  if (!error) error = ParseSection(object, "else", parse_operation, parts.otherwise);
  if (error) return ParseFailure(*std::move(error));
  return parts;
}
// NOLINTEND(misc-no-recursion)

// For ParsedTransaction::is_explicit_range. `body` is valid.
bool HasOptionsOutsidePuts(const Input& body, const std::string& branch) {
  const auto operations = body.find(branch);
  return operations != body.end() && std::ranges::any_of(*operations, [](const Input& object) {
           return KindIn(object) != Change::Kind::kPut && !ValidateChangeFields(object);
         });
}

Parsed<ParsedTransaction> ParseTransaction(std::string_view text, bool range) {
  const Parsed<Input> body = ParseBody(text);
  if (!body) return ParseFailure(body.error());
  if (const auto valid = ValidateFieldNames(*body, {"if", "then", "else"}); !valid) {
    return ParseFailure("the transaction " + valid.error());
  }
  auto parts = ParseSections(*body, 1);
  if (!parts) return ParseFailure(parts.error());
  return ParsedTransaction{*std::move(parts), range || HasOptionsOutsidePuts(*body, "then") ||
                                                  HasOptionsOutsidePuts(*body, "else")};
}

void ExecuteAndRespond(const Exchange& exchange, const ParsedTransaction& transaction) {
  auto reply_with = [respond = exchange.respond, transaction](const auto& done) {
    if (!done) return respond.FailWrite(done.error());
    Json json;
    AddTransactionResults(json, transaction, *done);
    AddWriteReply(json, done->write);
    HttpReply reply = gateway::JsonReply(json);
    gateway::AddHeaders(reply, done->write);
    respond(std::move(reply));
  };
  internal::ToolCalls::AsyncExecute(exchange.client(), transaction, exchange.write_options(),
                                    std::move(reply_with));
}

}  // namespace

void ExecuteTransaction(const Exchange& exchange) {
  const auto transaction = ParseTransaction(exchange.request.body, exchange.parameters.as_range);
  if (!transaction)
    return exchange.respond(gateway::ErrorReply(400, "INVALID", transaction.error()));
  ExecuteAndRespond(exchange, *transaction);
}

}  // namespace quorate::http_api
