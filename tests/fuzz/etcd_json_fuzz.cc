// Request bodies of etcd's JSON API. The first byte selects the message, and the rest is the body.
#include <array>
#include <string>

#include "base/assert.h"
#include "src/etcd_api/json/json_reader.h"
#include "src/etcd_api/json/json_writer.h"
#include "tests/fuzz/target.h"

namespace quorate::fuzz {
namespace {

namespace json = etcd_api::json;

constexpr std::array<std::array<std::string_view, 2>, 6> kExamples = {{
    {"PutRequest", R"({"key":"YQ==","value":"-_8\n","lease":-5,"prevKv":true,"x":[{"y":null}]})"},
    {"RangeRequest", R"({"key":[97,0],"limit":"9223372036854775807","sort_order":"DESCEND"})"},
    {"TxnRequest", R"({"compare":[{"key":"YQ","target":2,"mod_revision":0}],)"
                   R"("success":[{"request_txn":{"failure":[{"request_put":{"key":"Yg=="}}]}}]})"},
    {"WatchRequest", R"({"create_request":{"filters":["NOPUT",1]}} {"progress_request":{}}null)"},
    {"AuthenticateRequest", R"({"name":"\u00e9\ud83d\ude00\"","password":"\u0000"})"},
    {"AlarmRequest", R"({"action":-1,"memberID":18446744073709551615,"alarm":"NOSPACE"})"},
}};

std::string ToJson(const json::MessageType& type, std::string_view message) {
  std::string json;
  json::AppendJsonMessage(json, type, message);
  return json;
}

void CheckRoundTrip(const json::MessageType& type, std::string_view message) {
  const std::string json = ToJson(type, message);
  std::string_view rest = json;
  const auto again = json::ReadJsonMessage(type, rest);
  QUORATE_ASSERT(again && rest.empty(), "written JSON can be read");
  QUORATE_ASSERT(ToJson(type, *again) == json, "written JSON has the same meaning");
}

}  // namespace

void RunOne(std::string_view input) {
  if (input.empty()) return;
  const auto& example = kExamples[static_cast<unsigned char>(input.front()) % kExamples.size()];
  const json::MessageType& type = *json::FindMessageType(example[0]);
  for (std::string_view body = input.substr(1); !body.empty();) {
    const std::size_t before = body.size();
    const auto message = json::ReadJsonMessage(type, body);
    if (!message) {
      QUORATE_ASSERT(!message.error().empty() && message.error().size() < 200,
                     "an error has a short message");
      return;
    }
    QUORATE_ASSERT(body.size() < before, "a message consumes input");
    QUORATE_ASSERT(message->size() <= 4 * (before - body.size()), "the encoding has a linear size");
    CheckRoundTrip(type, *message);
  }
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  seeds.reserve(kExamples.size());
  for (const auto& example : kExamples) {
    seeds.push_back(std::string(1, static_cast<char>(seeds.size())).append(example[1]));
  }
  return seeds;
}

}  // namespace quorate::fuzz
