#include "src/server/sessions/session_document.h"

#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json_text.h"
#include "client/proto/limits.h"
#include "src/format/base64.h"

namespace quorate::server {
namespace {

constexpr std::string_view kSessionsDocument = "sessions/";
constexpr std::string_view kOwnersDocument = "owners/";

std::optional<SessionQuery> ParseOwnersRange(std::string_view range) {
  const std::size_t colon = range.find(':');
  if (colon == std::string_view::npos || range.size() > 3 * wire::kMaxKeyBytes) return std::nullopt;
  std::optional<std::string> first = DecodeBase64(range.substr(0, colon));
  std::optional<std::string> last = DecodeBase64(range.substr(colon + 1));
  if (!first || !last || *first >= *last) return std::nullopt;
  return SessionQuery{.first = *std::move(first), .last = *std::move(last)};
}

nlohmann::json SessionFactsJson(const SessionPage::Row& row,
                                const std::optional<SessionDirectory::Facts>& facts) {
  nlohmann::json json = {{"id", row.id}};
  if (!facts) return json;
  if (!row.user.empty()) json["user"] = row.user;
  if (!facts->address.empty()) json["address"] = facts->address;
  if (!facts->client.empty()) json["client"] = facts->client;
  json["age_seconds"] = facts->age.count() / 1'000'000;
  json["age_at_least"] = !facts->exact;
  json["ttl_ms"] = row.ttl_us / 1'000;
  return json;
}

// A tree of JSON values for a thousand keys would occupy the event loop for many milliseconds.
// Base64 needs no escaping.
void AppendSessionRow(const SessionPage::Row& row, const SessionFactsOf& facts_of,
                      std::string& out) {
  if (row.id == 0) {
    out += '{';
  } else {
    out += JsonText(SessionFactsJson(row, facts_of(row)));
    out.back() = ',';  // reopens the object
  }
  out += R"("keys":[)";
  for (const SessionPage::Key& key : row.keys) {
    if (out.back() != '[') out += ',';
    out.append(R"({"index":)").append(std::to_string(key.revision));
    out.append(R"(,"key_base64":")").append(EncodeBase64(key.name));
    out.append(R"(","value_base64":")").append(EncodeBase64(key.value)).append(R"("})");
  }
  out.append(R"(],"more_keys":)").append(row.more_keys ? "true}" : "false}");
}

// Returns an empty name after the last page.
std::string NextSessionDocument(const SessionQuery& query, const SessionPage& page) {
  if (page.next_key && *page.next_key < query.last) {
    return std::string(kOwnersDocument) + EncodeBase64(*page.next_key) + ":" +
           EncodeBase64(query.last);
  }
  return page.next_id ? std::string(kSessionsDocument) + std::to_string(*page.next_id) : "";
}

}  // namespace

std::optional<SessionQuery> ParseSessionQuery(std::string_view name) {
  if (name.starts_with(kOwnersDocument))
    return ParseOwnersRange(name.substr(kOwnersDocument.size()));
  if (!name.starts_with(kSessionsDocument)) return std::nullopt;
  SessionQuery query;
  const char* const end = name.data() + name.size();
  const auto parsed = std::from_chars(name.data() + kSessionsDocument.size(), end, query.first_id);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return query;
}

std::string FormatSessionDocument(const SessionQuery& query, const SessionPage& page,
                                  const SessionFactsOf& facts_of) {
  const std::string next = NextSessionDocument(query, page);
  std::string out = next.empty() ? "{" : R"({"next":")" + next + R"(",)";
  out += R"("sessions":[)";
  for (const SessionPage::Row& row : page.rows) {
    if (out.back() != '[') out += ',';
    AppendSessionRow(row, facts_of, out);
  }
  out += "]}";
  return out;
}

}  // namespace quorate::server
