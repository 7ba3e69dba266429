#include "jepsen/check/formats/convert.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>

#include "base/json_text.h"
#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

using Json = nlohmann::json;

constexpr Time kDefaultEventInterval = 1'000;  // microseconds, without timestamps

Json ToJson(const ValueTable& values, Value value) {
  switch (values.kind(value)) {
    case ValueTable::Kind::kNothing:
      return nullptr;
    case ValueTable::Kind::kNumber:
      return values.number(value);
    case ValueTable::Kind::kText:
      return values.text(value);
    case ValueTable::Kind::kList:
      break;
  }
  Json list = Json::array();
  for (const Value item : values.items(value)) list.push_back(ToJson(values, item));
  return list;
}

// Formats a transaction as "x → [1 2], y = 3, z += 4". An unknown read result is "?".
std::string FormatTransaction(const ValueTable& values, const Operation& op) {
  std::string text;
  for (const Value part : values.items(op.value)) {
    const std::string_view kind = values.text(values.item(part, 0));
    const bool is_read = IsReadStep(values, part);
    if (!text.empty()) text += ", ";
    text += PlainText(values, values.item(part, 1));
    if (is_read && !op.has_result) {
      text += " → ?";
      continue;
    }
    text += is_read ? " → " : kind == ":append" ? " += " : " = ";
    text += values.Show(values.item(part, 2));
  }
  return text;
}

class HistoryConverter {
 public:
  HistoryConverter(const History& history, std::ostream& out) : history_(history), out_(out) {
    for (const Operation& op : history.operations)
      numbered_clients_ = std::max(numbered_clients_, op.client + 1);
  }

  void WriteHeader() {
    Write({{"format", "quorate-history-1"},
           {"workload", Name(history_.model)},
           {"source", history_.file},
           {"clock", history_.moments.empty() ? "events" : "us"}});
  }

  void Convert(const Operation& op) {
    const ValueTable& values = history_.values;
    Json line = {{"op", op.number},
                 // Named clients get the ids after the numbered ones.
                 {"client", op.client < 0 ? numbered_clients_ - op.client : op.client},
                 {"f", op.function == Function::kTransaction ? "txn" : Name(op.function)},
                 {"invoked", ElapsedTimeAt(history_, op.invoked)},
                 {"type", op.ok()                        ? "ok"
                          : op.outcome == Outcome::kFail ? "fail"
                                                         : "info"}};
    if (op.returned != kNever) line["returned"] = ElapsedTimeAt(history_, op.returned);
    if (op.key != kNil) line["key"] = ToJson(values, op.key);
    if (op.function == Function::kTransaction) {
      line["value"] = FormatTransaction(values, op);
    } else {
      if (op.value != kNil) line["value"] = ToJson(values, op.value);
      if (op.has_result) line["result"] = ToJson(values, op.result);
    }
    if (op.compared_unequal) line["error"] = {{"code", "COMPARE_FAILED"}};
    Write(line);
  }

  void Convert(const Fault& fault) {
    Json line = {{"fault", fault.name},
                 {"id", fault.id},
                 {"at", ElapsedTimeAt(history_, fault.at)},
                 {"nodes", fault.nodes},
                 {"detail", fault.detail}};
    if (fault.until != kNever) line["until"] = ElapsedTimeAt(history_, fault.until);
    Write(line);
  }

  void WriteEnd() { Write({{"end", ElapsedTimeAt(history_, history_.end)}}); }

 private:
  void Write(const Json& line) { out_ << JsonText(line) << '\n'; }

  const History& history_;
  std::ostream& out_;
  std::int64_t numbered_clients_ = 0;
};

}  // namespace

Time ElapsedTimeAt(const History& history, Time position) {
  if (history.moments.empty()) return position * kDefaultEventInterval;
  const auto last = static_cast<Time>(history.moments.size()) - 1;
  return history.moments[static_cast<std::size_t>(std::clamp<Time>(position, 0, last))];
}

void ConvertHistory(const History& history, std::ostream& out) {
  HistoryConverter converter(history, out);
  converter.WriteHeader();
  for (const Operation& op : history.operations) converter.Convert(op);
  for (const Fault& fault : history.faults) converter.Convert(fault);
  converter.WriteEnd();
}

}  // namespace quorate::check
