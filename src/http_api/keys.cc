// Handlers for one key. Its ETag is the index of the write that produced its value.
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "client/common/quantity.h"
#include "src/format/input_limits.h"
#include "src/format/line.h"
#include "src/http_api/exchange.h"

namespace quorate::http_api {
namespace {

// Expresses the preconditions as comparisons, which must all hold. If-Match must therefore have at
// most one ETag.
std::vector<Compare> ComparisonsOf(const Preconditions& preconditions, const std::string& key) {
  std::vector<Compare> comparisons;
  if (const auto& match = preconditions.match) {
    if (match->any) {
      comparisons.push_back(Compare::Exists(key));
    } else if (match->revisions.empty()) {
      // This never holds. The cluster is still asked, because 401 and 403 take precedence over 412.
      comparisons.push_back(Compare::Revision(key, Relation::kLess, 0));
    } else {
      comparisons.push_back(Compare::Revision(key, Relation::kEqual, match->revisions.front()));
    }
  }
  if (const auto& none_match = preconditions.none_match) {
    if (none_match->any) comparisons.push_back(Compare::Missing(key));
    for (const std::uint64_t revision : none_match->revisions) {
      comparisons.push_back(Compare::Revision(key, Relation::kNotEqual, revision));
    }
  }
  return comparisons;
}

Error PreconditionFailed() {
  Error error;
  error.code = ErrorCode::kCompareFailed;
  error.detail = "the If-Match or If-None-Match condition failed, so the key was not changed";
  return error;
}

// A transaction would accept more than the same write without a condition.
Error ValueTooLarge(std::size_t bytes) {
  Error error;
  error.code = ErrorCode::kTooLarge;
  error.have = bytes;
  error.want = input_limits::kMaxPutBytes;
  error.detail = "a value of " + std::to_string(bytes) + " bytes exceeds the limit of " +
                 std::to_string(error.want);
  return error;
}

void AddRecordHeaders(HttpReply& reply, const GetReply& got) {
  auto& headers = reply.headers;
  if (got.ttl) headers.emplace_back("Quorate-Ttl-Ms", std::to_string(got.ttl->count()));
  if (got.version != 0) {
    headers.emplace_back("Quorate-Create-Revision", std::to_string(got.create_revision));
    headers.emplace_back("Quorate-Version", std::to_string(got.version));
  }
  if (got.lease != 0) headers.emplace_back("Quorate-Lease", std::to_string(got.lease));
}

// Writes.

constexpr std::chrono::milliseconds kNoTtl{0};

struct Written {
  Change::Kind kind;
  std::string key;
  bool return_previous = false;
};

HttpReply ReplyTo(const Written& written, const WriteReply& write) {
  JsonLine json;
  AddBytes(json, "key", written.key);
  if (written.kind == Change::Kind::kIncrement) json["number"] = write.number;
  // These operations need an existing key.
  const bool needs_key =
      written.kind == Change::Kind::kDelete || written.kind == Change::Kind::kTouch;
  if (needs_key) json["found"] = write.found == Found::kYes;
  if (written.return_previous) AddPrevious(json, write);
  AddWriteFields(json, write);
  const bool key_missing = needs_key && write.found == Found::kNo;
  json["error"] =
      key_missing ? Json{{"code", "KEY_NOT_FOUND"}, {"message", "key not found"}} : Json();
  HttpReply reply = {.status = key_missing ? 404U : 200U,
                     .content_type = "application/json",
                     .body = std::move(json).Finish()};
  gateway::AddHeaders(reply, write);
  if (!needs_key) gateway::AddETag(reply, write.revision);
  return reply;
}

void Write(const Exchange& exchange, Change::Kind kind) {
  WriteOptions options = exchange.write_options();
  const std::chrono::milliseconds ttl = exchange.parameters.ttl.value_or(kNoTtl);
  if (kind == Change::Kind::kPut) options.Ttl(ttl).Lease(exchange.parameters.lease);
  auto done = [respond = exchange.respond,
               written = Written{kind, exchange.key, options.return_previous}](
                  const Result<WriteReply>& write) {
    write ? respond(ReplyTo(written, *write)) : respond.FailWrite(write.error());
  };
  const std::string_view body = exchange.request.body;
  switch (kind) {
    case Change::Kind::kPut:
      return exchange.client().AsyncPut(exchange.key, body, options, std::move(done));
    case Change::Kind::kAppend:
      return exchange.client().AsyncAppend(exchange.key, body, options, std::move(done));
    case Change::Kind::kIncrement:
      return exchange.client().AsyncIncrement(exchange.key, *exchange.parameters.incr, options,
                                              std::move(done));
    case Change::Kind::kTouch:
      return exchange.client().AsyncTouch(exchange.key, ttl, options, std::move(done));
    default:
      return exchange.client().AsyncDelete(exchange.key, options, std::move(done));
  }
}

// Converts the reply of a one-operation transaction to the reply of that operation alone.
WriteReply AsPlainWrite(const TransactionReply& executed) {
  WriteReply write = executed.write;
  for (const ChangeResult& result : executed.results) {
    write.found = result.found ? Found::kYes : Found::kNo;
    write.number = ParseNumber<std::int64_t>(result.value).value_or(0);
  }
  return write;
}

// All comparisons of a transaction must hold. With several ETags in If-Match, they therefore say
// that the key has none of the acceptable ones, and the write is in the other branch.
Transaction ConditionalWrite(Preconditions preconditions, Change change) {
  std::optional<ETagList>& match = preconditions.match;
  if (match && preconditions.none_match) {
    std::erase_if(match->revisions, [&none_match = *preconditions.none_match](std::uint64_t one) {
      return none_match.Matches(one);
    });
  }
  if (!match || match->revisions.size() <= 1) {
    return {.when = ComparisonsOf(preconditions, change.key), .then = {std::move(change)}};
  }
  return {.when = ComparisonsOf({.match = {}, .none_match = match}, change.key),
          .otherwise = {std::move(change)}};
}

void WriteIf(const Exchange& exchange, Change::Kind kind) {
  Change change{.kind = kind, .key = exchange.key, .value = std::string(exchange.request.body)};
  change.by = exchange.parameters.incr.value_or(0);
  change.ttl = exchange.parameters.ttl.value_or(kNoTtl);
  change.lease = exchange.parameters.lease;
  const auto done = [respond = exchange.respond, written = Written{kind, exchange.key}](
                        const Result<TransactionReply>& executed) {
    if (!executed) return respond(gateway::ErrorReply(executed.error()));
    if (executed->results.empty()) return respond(gateway::ErrorReply(PreconditionFailed()));
    respond(ReplyTo(written, AsPlainWrite(*executed)));
  };
  exchange.client().AsyncExecute(ConditionalWrite(exchange.preconditions, std::move(change)),
                                 exchange.write_options(), done);
}

void WriteKey(const Exchange& exchange, Change::Kind kind) {
  if (exchange.preconditions.empty()) return Write(exchange, kind);
  if (exchange.parameters.return_previous) {
    return exchange.respond(gateway::ErrorReply(
        400, "INVALID", "return-previous cannot be combined with If-Match or If-None-Match"));
  }
  const std::size_t bytes = exchange.request.body.size();
  if (bytes > input_limits::kMaxPutBytes)
    return exchange.respond(gateway::ErrorReply(ValueTooLarge(bytes)));
  WriteIf(exchange, kind);
}

}  // namespace

void GetKey(const Exchange& exchange) {
  exchange.reads->AsyncGet(
      *exchange.user_client, exchange.client(), exchange.key, exchange.read_options(),
      [respond = exchange.respond, preconditions = exchange.preconditions](Result<GetReply> got) {
        if (!got) return respond(gateway::ErrorReply(got.error()));
        HttpReply reply{.content_type = "application/octet-stream"};
        if (!got->found) {
          reply = gateway::ErrorReply(404, "KEY_NOT_FOUND", "key not found");
        } else if (auto unmet = EvaluateForRead(preconditions, got->revision)) {
          reply = *std::move(unmet);
        } else {
          reply.body = std::move(got->value);
        }
        respond.AddReadHeaders(reply, *got);
        if (got->found) gateway::AddETag(reply, got->revision);
        AddRecordHeaders(reply, *got);
        respond(std::move(reply));
      });
}

void PutKey(const Exchange& exchange) {
  WriteKey(exchange, Change::Kind::kPut);
}

void DeleteKey(const Exchange& exchange) {
  WriteKey(exchange, Change::Kind::kDelete);
}

void PatchKey(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  if (int{parameters.append} + int{parameters.incr.has_value()} + int{parameters.ttl.has_value()} !=
      1) {
    return exchange.respond(gateway::ErrorReply(
        400, "INVALID", "PATCH requires exactly one of ?incr=NUMBER, ?append and ?ttl=TIME"));
  }
  if (!parameters.append && !exchange.request.body.empty()) {
    return exchange.respond(gateway::ErrorReply(
        400, "INVALID", "only ?append takes a body: pass the value of incr or ttl in the URL"));
  }
  WriteKey(exchange, parameters.append ? Change::Kind::kAppend
                     : parameters.incr ? Change::Kind::kIncrement
                                       : Change::Kind::kTouch);
}

}  // namespace quorate::http_api
