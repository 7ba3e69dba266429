#include "client/testing/relay/rest_text.h"

#include <algorithm>

#include "client/common/parse.h"
#include "client/testing/relay/json_view.h"
#include "client/testing/relay/native_text.h"

namespace quorate::testing::internal {
namespace {

constexpr int kMaxJsonDepth = 8;  // The parser has no limit of its own.

// These lists have a space around each name.
constexpr std::string_view kKeySelectors = " key prefix from from-key to ";
constexpr std::string_view kApiNames =
    " after append as_of count count_only create_revision deadline descending end-marker exists "
    "from_base64 incr by "
    "index keep_expiry keep_lease keep_value key_base64 keys keys-only keys_only lease limit "
    "max-age max_age "
    "max_create_revision max_index min_create_revision min_index node number on-unmet "
    "prefix_base64 range read "
    "return-previous return_previous separator sla sort_by to_base64 ttl ttl_ms unchanged_since "
    "value "
    "value_base64 version yes ";
// The fields of a reply that say nothing about the data, or that are shown in another way.
constexpr std::string_view kRoutineFields =
    " age_ms applied_index basis create_revision error fresh_index index key keys_current node "
    "operation "
    "repeated results succeeded term token value version waited_ms ";

bool IsAmong(const std::string& name, std::string_view names) {
  return names.find(" " + name + " ") != std::string_view::npos;
}

std::string ShowSetting(const std::string& name, const std::string& value) {
  if (value.empty()) return ShowKey(name);
  return ShowKey(name) + "=" + (IsAmong(name, kApiNames) ? ShowKey(value) : "...");
}

std::string ShowSettings(const JsonView& object, std::string_view except) {
  ShortList settings;
  for (const auto& [name, value] : object.Members()) {
    if (!IsAmong(name, except) && !IsAmong(name, kKeySelectors))
      settings.Add(ShowSetting(name, value.Text()));
  }
  return settings.Text();
}

// Keys in base64 appear among the settings.
std::string ShowKeysOfStep(const JsonView& step, KeySet& keys) {
  if (step["key"].IsPresent()) return ShowAndAdd(RangeOfKey(step["key"].Text()), keys);
  if (step["prefix"].IsPresent()) return ShowAndAdd(Range::Prefix(step["prefix"].Text()), keys);
  if (step["from"].IsPresent() || step["to"].IsPresent())
    return ShowAndAdd({step["from"].Text(), step["to"].Text()}, keys);
  keys.MarkPartial();
  return "...";
}

std::string ShowRestComparison(const JsonView& step, RequestFacts& facts) {
  constexpr std::string_view kTargets =
      " count create_revision exists index lease number unchanged_since value value_base64 "
      "version ";
  const std::string keys = ShowKeysOfStep(step, facts.compared);
  const std::string relation = step["is"].IsPresent() ? Printable(step["is"].Text(), 2) : "=";
  const auto members = step.Members();
  const auto target =
      std::ranges::find_if(members, [&](const auto& one) { return IsAmong(one.first, kTargets); });
  if (target == members.end()) return keys + ShowOptions({ShowSettings(step, "")});
  const std::string operand = target->second.Text();
  return target->first + "(" + keys + ") " + relation + " " +
         (target->first == "value" ? ShowValue(operand) : ShowKey(operand)) +
         ShowOptions({ShowSettings(step, " is " + target->first + " ")});
}

struct RestSteps {
  int depth = 0;

  std::string ShowAll(const JsonView& transaction, RequestFacts& facts) const {
    if (depth == kMaxJsonDepth || !transaction.IsObject()) return "...";
    return ShowTransaction(transaction["if"].Parts(), transaction["then"].Parts(),
                           transaction["else"].Parts(), facts, RestSteps{depth + 1});
  }

  std::string operator()(const JsonView& step, RequestFacts& facts) const {
    const std::string operation = step["operation"].Text();
    if (operation.empty()) return ShowRestComparison(step, facts);
    if (operation == "txn")
      return ShowNested(facts, [&](RequestFacts& inner) { return ShowAll(step, inner); });
    facts.accumulates = facts.accumulates || operation == "incr" || operation == "append";
    const JsonView value = step["value"];
    KeySet& keys = operation == "get" || operation == "touch" ? facts.read : facts.written;
    return JoinParts(" ", {ShowKey(operation), ShowKeysOfStep(step, keys),
                           value.IsPresent() ? ShowValue(value.Text()) : ""}) +
           ShowOptions({ShowSettings(step, " operation value ")});
  }
};

// Replies.

std::string ShowReplyPart(const JsonView& part);

std::string ShowOtherFields(const JsonView& object, std::string_view except = "") {
  ShortList fields;
  for (const auto& [name, value] : object.Members()) {
    if (!IsAmong(name, kRoutineFields) && !IsAmong(name, except))
      fields.Add(ShowKey(name) + "=" + ShowReplyPart(value));
  }
  return fields.Text();
}

std::string ShowKeyAndValue(const JsonView& object) {
  const JsonView key = object["key"];
  const JsonView value = object["value"];
  return JoinParts("=", {key.IsPresent() ? ShowKey(key.Text()) : "",
                         value.IsPresent() ? ShowValue(value.Text()) : ""}) +
         ShowModified(object["index"].Number());
}

// The node limits the depth of its replies.
std::string ShowReplyPart(const JsonView& part) {
  if (part.IsArray()) return "[" + ShowEach(part.Parts(), ShowReplyPart).Text() + "]";
  if (!part.IsObject()) return ShowKey(part.Text());
  if (part["succeeded"].IsPresent()) {
    return ShowBranch(part["succeeded"].IsTrue(), {}) + " " + ShowReplyPart(part["results"]);
  }
  const std::string item = ShowKeyAndValue(part);
  return item.empty() ? "{" + ShowOtherFields(part) + "}"
                      : item + ShowOptions({ShowOtherFields(part)});
}

// The HTTP API has the error codes of the native protocol, and a few of its own.
Answer AnswerOfRestError(const JsonView& error) {
  const std::string name = error["code"].Text();
  wire::Code code = wire::INTERNAL;
  static_cast<void>(wire::Code_Parse(name, &code));
  return {Printable(name), StatusOfError(code)};
}

std::vector<std::string_view> LinesOf(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(lines.back().size() + 1, text.size()));
  }
  return lines;
}

Answer WithStatusAndIndex(Answer answer, const HttpResponse& response) {
  answer.index = IndexOf(response);
  answer.text =
      JoinParts(" ", {std::to_string(response.status), answer.text}) + AtIndex(answer.index);
  return answer;
}

}  // namespace

std::string ShowRestOptions(const std::multimap<std::string, std::string>& parameters,
                            const HttpMessage& request) {
  ShortList options;
  for (const auto& [name, value] : parameters) {
    if (!IsAmong(name, kKeySelectors)) options.Add(ShowSetting(name, value));
  }
  for (const std::string name :
       {"If-Match", "If-None-Match", "Idempotency-Key", "X-Idempotency-Key"}) {
    const std::string value = request.Header(name);
    if (!value.empty()) options.Add(name + ": " + (value == "*" ? value : ShowKey(value)));
  }
  return ShowOptions({options.Text()});
}

std::string ShowRestTransaction(std::string_view body, RequestFacts& facts) {
  return RestSteps().ShowAll(JsonView(body), facts);
}

std::string ShowRestObject(std::string_view body) {
  return ShowSettings(JsonView(body), "");
}

std::uint64_t IndexOf(const HttpResponse& response) {
  return ParseNumber<std::uint64_t>(response.Header("Quorate-Applied-Index")).value_or(0);
}

Answer AnswerOfDocument(const HttpResponse& response) {
  const JsonView body(response.body);
  if (response.status >= 400) return WithStatusAndIndex(AnswerOfRestError(body["error"]), response);
  Answer answer{.status = Answer::Status::kOk};
  if (response.is_stream) {
    answer.text = "...";
  } else if (const JsonView succeeded = body["succeeded"]; succeeded.IsPresent()) {
    answer.text = ShowReplyPart(body);
    if (!succeeded.IsTrue()) answer.status = Answer::Status::kConditionFalse;
  } else {
    answer.text = ShowOtherFields(body);
  }
  if (body["repeated"].IsTrue())
    answer = {JoinParts(": ", {"repeated", answer.text}), Answer::Status::kRepeated};
  return WithStatusAndIndex(std::move(answer), response);
}

Answer AnswerOfValue(const HttpResponse& response, bool has_body) {
  if (response.status == 404) return WithStatusAndIndex({"absent", Answer::Status::kOk}, response);
  if (response.status != 200) return AnswerOfDocument(response);
  const std::string tag = response.Header("ETag");
  return WithStatusAndIndex(
      {(has_body ? ShowValue(response.body) : "") + ShowModified(JsonView(tag).Number()),
       Answer::Status::kOk},
      response);
}

Answer AnswerOfEvents(std::string_view lines) {
  constexpr std::string_view kData = "data: ";
  ChangeList changes;
  for (const std::string_view line : LinesOf(lines)) {
    if (!line.starts_with(kData)) continue;
    const JsonView data(line.substr(kData.size()));
    if (data["error"].IsPresent()) return AnswerOfRestError(data["error"]);
    if (!data["deleted"].IsPresent()) continue;
    changes.Add(data["key"].Text(), data["index"].Number(),
                (data["deleted"].IsTrue() ? "del " : "put ") + ShowKeyAndValue(data) +
                    ShowOptions({ShowOtherFields(data, " deleted ")}));
  }
  return changes.ToAnswer();
}

Answer RestListing::Add(std::string_view lines) {
  for (const std::string_view line : LinesOf(lines)) {
    const JsonView item(line);
    if (item["error"].IsPresent()) {
      ending_ = "then " + AnswerOfRestError(item["error"]).text;
      has_failed_ = true;
    } else if (item["count"].IsPresent()) {
      ending_ = ShowOtherFields(item);
    } else {
      items_.Add(ShowReplyPart(item));
    }
  }
  return {"200 " + items_.TextWithCount("key") + ShowOptions({ending_}) + AtIndex(index_),
          has_failed_ ? Answer::Status::kError : Answer::Status::kOk, index_};
}

}  // namespace quorate::testing::internal
