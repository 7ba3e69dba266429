#include "src/http_api/parsing/parameters.h"

#include <algorithm>
#include <array>
#include <set>

#include "client/common/hex.h"
#include "client/types/level.h"
#include "src/format/arguments.h"
#include "src/gateway/message/message.h"

namespace quorate::http_api {
namespace {

using std::chrono::milliseconds;

// Parses one parameter into its field. Returns an error message, or an empty string on success.
using Reader = std::string (*)(Parameters&, const std::string& text);

template <typename T, typename From>
std::string Take(const Parsed<From>& parsed, T& out) {
  if (!parsed) return parsed.error();
  out = static_cast<T>(*parsed);
  return {};
}

template <typename T, typename From>
std::string Take(const Result<From>& parsed, T& out) {
  if (!parsed) return parsed.error().detail;
  out = *parsed;
  return {};
}

std::string ReadOnUnmet(Parameters& out, const std::string& text) {
  if (text == "wait") out.on_unmet = OnUnmet::kWait;
  if (text == "refuse") out.on_unmet = OnUnmet::kRefuse;
  if (text == "serve") out.on_unmet = OnUnmet::kServeAnyway;
  return out.on_unmet ? "" : Quoted(text) + " must be wait, refuse or serve";
}

std::string ReadTime(milliseconds& out, const std::string& text, milliseconds shortest) {
  const auto time = ParseDuration(text, shortest, std::chrono::hours(1));
  return Take(time.transform([](auto us) { return std::chrono::ceil<milliseconds>(us); }), out);
}

// Python clients send True and False.
std::string ReadSwitch(bool& out, const std::string& text) {
  const std::string lower = ToLowerCase(text);
  out = lower.empty() || lower == "true";
  return out || lower == "false" ? "" : Quoted(text) + " must be true or false";
}

struct Parameter {
  std::string_view name;
  Reader read;
};

constexpr std::array kParameters = std::to_array<Parameter>({
    {"read", [](auto& out, const auto& text) { return Take(ParseLevel(text), out.read); }},
    {"on-unmet", ReadOnUnmet},
    {"sla", [](auto& out, const auto& text) { return Take(ParseSla(text), out.sla); }},
    {"deadline",
     [](auto& out, const auto& text) { return ReadTime(out.deadline, text, milliseconds(1)); }},
    {"max-age",
     [](auto& out, const auto& text) { return ReadTime(out.max_age, text, milliseconds(100)); }},
    {"node", [](auto& out,
                const auto& text) { return Take(ParseInteger<std::uint64_t>(text, 1), out.node); }},
    {"key", [](auto& out, const auto& text) { return out.keys.push_back(text), std::string(); }},
    {"prefix", [](auto& out, const auto& text) { return out.prefix = text, std::string(); }},
    {"from", [](auto& out, const auto& text) { return out.from = text, std::string(); }},
    {"from-key", [](auto& out, const auto& text) { return out.from_key = text, std::string(); }},
    {"to", [](auto& out, const auto& text) { return out.to = text, std::string(); }},
    {"yes", [](auto& out, const auto& text) { return ReadSwitch(out.yes, text); }},
    {"steps", [](auto& out, const auto& text) { return ReadSwitch(out.steps, text); }},
    {"limit",
     [](auto& out, const auto& text) {
       return Take(ParseInteger<std::uint64_t>(text, 1), out.limit);
     }},
    {"count", [](auto& out, const auto& text) { return ReadSwitch(out.count, text); }},
    {"keys-only", [](auto& out, const auto& text) { return ReadSwitch(out.keys_only, text); }},
    {"descending", [](auto& out, const auto& text) { return ReadSwitch(out.descending, text); }},
    {"separator", [](auto& out, const auto& text) { return out.separator = text, std::string(); }},
    {"end-marker", [](auto& out, const auto& text) { return ReadSwitch(out.end_marker, text); }},
    {"return-previous",
     [](auto& out, const auto& text) { return ReadSwitch(out.return_previous, text); }},
    {"incr",
     [](auto& out,
        const auto&
            text) { return Take(ParseInteger<std::int64_t>(text.empty() ? "1" : text), out.incr); }},
    {"append", [](auto& out, const auto& text) { return ReadSwitch(out.append, text); }},
    {"ttl", [](auto& out, const auto& text) { return Take(ParseTtl(text), out.ttl); }},
    {"lease", [](auto& out, const auto& text) { return Take(ParseLeaseId(text), out.lease); }},
    {"after", [](auto& out, const auto& text) { return out.after = text, std::string(); }},
    {"keys", [](auto& out, const auto& text) { return ReadSwitch(out.with_keys, text); }},
    {"range", [](auto& out, const auto& text) { return ReadSwitch(out.as_range, text); }},
});

// HTML forms encode a space as a plus sign, and a plus sign as %2B.
std::optional<std::string> DecodeQueryComponent(std::string_view text) {
  std::string with_spaces(text);
  std::replace(with_spaces.begin(), with_spaces.end(), '+', ' ');
  return DecodePercent(with_spaces);
}

std::string ListOf(std::span<const std::string_view> names) {
  std::string list;
  for (const std::string_view name : names) list.append(list.empty() ? "" : ", ").append(name);
  return list.empty() ? "none" : list;
}

// Parses one "name=value" pair. Returns an error message, or an empty string on success. `seen`
// holds the decoded names of the earlier pairs.
std::string ReadParameter(std::string_view word, std::span<const std::string_view> known,
                          std::set<std::string_view>& seen, Parameters& out) {
  const std::size_t equals = std::min(word.find('='), word.size());
  auto name = DecodeQueryComponent(word.substr(0, equals));
  if (name == "max_age") name = "max-age";  // the spelling of the C++ library
  const auto text = DecodeQueryComponent(word.substr(std::min(equals + 1, word.size())));
  if (!name || !text)
    return Quoted(word) + " has a % that is not followed by two hexadecimal digits";
  const auto row = std::ranges::find(kParameters, *name, &Parameter::name);
  if (row == kParameters.end() || std::ranges::find(known, *name) == known.end()) {
    return "unknown parameter " + Quoted(*name) + ". Supported parameters: " + ListOf(known);
  }
  if (*name != "key" && !seen.insert(row->name).second) return Quoted(*name) + " appears twice";
  // An unset variable in "yes=$confirmed" must not confirm a delete. A bare "yes" does.
  if (*name == "yes" && equals + 1 == word.size())
    return "yes: the value is empty: expected true or false";
  const std::string error = row->read(out, *text);
  return error.empty() ? error : *name + ": " + error;
}

}  // namespace

Range Parameters::range() const {
  return MakeKeyRange(prefix.value_or(""), from.value_or(""), to.value_or(""));
}

std::optional<std::string> DecodePercent(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      out.push_back(text[at]);
      continue;
    }
    const auto byte = ParseHexPrefix<std::uint8_t>(text.substr(at + 1));
    if (!byte) return std::nullopt;
    out.push_back(static_cast<char>(*byte));
    at += 2;
  }
  return out;
}

Parsed<Parameters> ParseParameters(std::string_view query,
                                   std::span<const std::string_view> known) {
  Parameters out;
  std::set<std::string_view> seen;
  while (!query.empty()) {
    const std::string_view word = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(word.size() + 1, query.size()));
    if (word.empty()) continue;
    if (std::string error = ReadParameter(word, known, seen, out); !error.empty()) {
      return std::unexpected(std::move(error));
    }
  }
  if (out.sla.empty()) return out;
  // The library cannot tell read=strong from its default level, which an SLA replaces.
  const Level level = seen.contains("read") ? out.level() : kEventual.Else(out.level().on_unmet);
  const Result<Sla> combined = internal::CombineSla(out.sla, level);
  if (combined) return out;
  return std::unexpected("sla conflicts with read or on-unmet: " + combined.error().detail);
}

}  // namespace quorate::http_api
