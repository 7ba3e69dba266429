#include "jepsen/workload/http/replies.h"

#include <cmath>
#include <nlohmann/json.hpp>
#include <sstream>

namespace quorate::workload::http {
namespace {

using Json = nlohmann::ordered_json;

constexpr int kOk = 200;
constexpr int kOutcomeUnknown = 504;

// Finds the enumerator up to `last` with this name. Returns `last` if there is none.
template <typename Enum>
Enum Named(std::string_view name, Enum last) {
  for (int number = 0; number < static_cast<int>(last); ++number) {
    if (ToString(static_cast<Enum>(number)) == name) return static_cast<Enum>(number);
  }
  return last;
}

std::chrono::microseconds FromMilliseconds(double time) {
  return std::chrono::microseconds(std::llround(time * 1000));
}

std::uint64_t Unsigned(const Json& json, const char* name) {
  return json.value(name, std::uint64_t{0});
}

Error ErrorIn(const Json& body) {
  const Json& json = body.at("error");
  Error error;
  error.code = Named(json.value("code", ""), ErrorCode::kCallbackFailed);
  if (error.code == ErrorCode::kCallbackFailed) error.code = ErrorCode::kProtocol;  // only in HTTP
  error.detail = json.value("message", "");
  error.attempts = json.value("attempts", 0);
  error.have = Unsigned(json, "have");
  error.want = Unsigned(json, "want");
  if (json.contains("age_ms")) error.age = FromMilliseconds(json.at("age_ms").get<double>());
  return error;
}

// The checkers excuse final errors, so only the statuses that describe the data are final.
ErrorClass ClassOf(int status) {
  if (status == kOutcomeUnknown) return ErrorClass::kUnknown;
  return status == 409 || status == 410 || status == 412 ? ErrorClass::kFinal
                                                         : ErrorClass::kNotExecuted;
}

// A missing key has the status 404, and the headers of a success.
bool IsAnswer(const Reply& reply) {
  return reply.status == kOk || (reply.status == 404 && reply.headers.contains("quorate-node"));
}

Token TokenOf(const Reply& reply) {
  return ParseToken(reply.Header("quorate-token")).value_or(Token{});
}

Certificate CertificateOf(const Reply& reply) {
  const auto& headers = reply.headers;
  const Token token = TokenOf(reply);
  Certificate certificate;
  certificate.node = std::stoull(headers.at("quorate-node"));
  certificate.term = std::stoull(headers.at("quorate-term"));
  certificate.applied_index = std::stoull(headers.at("quorate-applied-index"));
  certificate.entry_term = token.term;
  certificate.incarnation = token.incarnation;
  if (headers.contains("quorate-age-ms")) {
    certificate.age = FromMilliseconds(std::stod(headers.at("quorate-age-ms")));
  }
  if (headers.contains("quorate-lag")) certificate.lag = std::stoull(headers.at("quorate-lag"));
  certificate.basis = Named(headers.at("quorate-basis"), Basis::kAsOf);
  certificate.waited = FromMilliseconds(std::stod(headers.at("quorate-waited-ms")));
  certificate.keys_current = headers.contains("quorate-keys-current");
  return certificate;
}

WriteReply WriteIn(const Json& body, const Reply& reply) {
  WriteReply write;
  write.revision = body.at("index").get<std::uint64_t>();
  if (body.contains("found") || body.contains("deleted")) {
    const bool found = body.value("found", false) || Unsigned(body, "deleted") > 0;
    write.found = found ? Found::kYes : Found::kNo;
  }
  write.number = body.value("number", std::int64_t{0});
  if (const Json previous = body.value("previous", Json()); !previous.is_null()) {
    write.previous = previous.get<std::string>();
  }
  write.certificate = CertificateOf(reply);
  write.token = TokenOf(reply);
  return write;
}

}  // namespace

Error ErrorOf(const Reply& reply) {
  Error error = ErrorIn(Json::parse(reply.body));
  error.error_class = ClassOf(reply.status);
  error.detail = "status " + std::to_string(reply.status) + ": " + error.detail;
  return error;
}

Result<GetReply> GetReplyOf(const Reply& reply) {
  if (!IsAnswer(reply)) return std::unexpected(ErrorOf(reply));
  GetReply got;
  got.certificate = CertificateOf(reply);
  got.token = TokenOf(reply);
  got.found = reply.status == kOk;
  if (!got.found) return got;
  got.value = reply.body;
  got.revision = std::stoull(reply.headers.at("etag").substr(1));  // after the quotation mark
  return got;
}

Result<MultiGetReply> ItemsOf(const Reply& reply) {
  if (reply.status != kOk) return std::unexpected(ErrorOf(reply));
  MultiGetReply got;
  got.certificate = CertificateOf(reply);
  got.token = TokenOf(reply);
  std::istringstream lines(reply.body);
  for (std::string line; std::getline(lines, line);) {
    const Json item = Json::parse(line);
    if (item.contains("end") || !item.value("found", true)) continue;
    got.items.push_back({.key = item.at("key").get<std::string>(),
                         .value = item.value("value", ""),
                         .revision = Unsigned(item, "index")});
  }
  return got;
}

Result<WriteReply> WriteReplyOf(const Reply& reply) {
  if (!IsAnswer(reply)) return std::unexpected(ErrorOf(reply));
  return WriteIn(Json::parse(reply.body), reply);
}

Result<TransactionReply> TransactionReplyOf(const Reply& reply) {
  if (reply.status != kOk) return std::unexpected(ErrorOf(reply));
  const Json body = Json::parse(reply.body);
  TransactionReply executed;
  executed.succeeded = body.at("succeeded").get<bool>();
  executed.write = WriteIn(body, reply);
  for (const Json& result : body.at("results")) {
    executed.results.push_back({.found = result.at("found").get<bool>(),
                                .value = result.value("value", ""),
                                .revision = Unsigned(result, "index")});
  }
  return executed;
}

KeyChange ChangeOfEvent(std::string_view data) {
  const Json json = Json::parse(data);
  return {.key = json.at("key").get<std::string>(),
          .revision = json.at("index").get<std::uint64_t>(),
          .deleted = json.at("deleted").get<bool>(),
          .value = json.value("value", "")};
}

Error ErrorOfEvent(std::string_view data) {
  return ErrorIn(Json::parse(data));
}

bool ReportsTrouble(std::string_view data) {
  return Json::parse(data).contains("trouble");
}

}  // namespace quorate::workload::http
