// Fuzzes the input that is parsed before a caller is authenticated: an HTTP request's target, query
// and headers, and the identity in a certificate. The input's first line is the target, and each
// further line is the value of one header.
#include <array>

#include "base/assert.h"
#include "client/tls/certificate.h"
#include "src/gateway/access/access_rules.h"
#include "src/http_api/parsing/parameters.h"
#include "tests/fuzz/target.h"

namespace quorate::fuzz {
namespace {

std::string_view ConsumeLine(std::string_view& input) {
  const std::string_view line = input.substr(0, input.find('\n'));
  input.remove_prefix(std::min(input.size(), line.size() + 1));
  return line;
}

void ReadQuery(const HttpRequest& request) {
  static constexpr std::array<std::string_view, 17> kKnown = {
      "read", "on-unmet", "sla",   "deadline",  "node", "key",    "prefix", "from",           "to",
      "yes",  "limit",    "count", "keys-only", "incr", "append", "ttl",    "return-previous"};
  const auto key = http_api::DecodePercent(request.path());
  QUORATE_ASSERT(!key || key->size() <= request.path().size(), "decoding makes nothing longer");
  const std::size_t query = std::min(request.path().size() + 1, request.target.size());
  const auto parameters = http_api::ParseParameters(request.target.substr(query), kKnown);
  QUORATE_ASSERT(parameters || !parameters.error().empty(), "a refusal says why");
}

void Admit(HttpRequest request) {
  request.remote_address = boost::asio::ip::make_address("192.0.2.1");
  QUORATE_ASSERT(!gateway::ValidateAccess(request, {}), "no field opens /v1/ to others");
  static_cast<void>(gateway::ValidateAccess(request, {.allow_remote = true, .host_names = {"db"}}));
  const auto plain = gateway::CredentialsOf(request);
  QUORATE_ASSERT(!plain || plain->secret.empty(), "a secret is taken over TLS only");
  request.secure = true;
  const auto who = gateway::CredentialsOf(request);
  QUORATE_ASSERT(!who || who->user == "?" || (!who->user.empty() && !who->secret.empty()),
                 "without a certificate one is nobody, or has a secret to be checked");
}

void ReadRole(std::string_view uri) {
  const auto role = tls::Identity::Parse(uri);
  if (!role) return;
  QUORATE_ASSERT((role->member != 0) != tls::IsValidName(role->client), "a member or a client");
  const auto again = tls::Identity::Parse(role->ToString());
  QUORATE_ASSERT(again && again->ToString() == role->ToString(), "a role is read as it is written");
}

}  // namespace

void RunOne(std::string_view input) {
  HttpRequest request;
  request.target = ConsumeLine(input);
  for (const char* name : {"Host", "Origin", "Sec-Fetch-Site", "Authorization"}) {
    request.headers.emplace_back(name, ConsumeLine(input));
  }
  ReadQuery(request);
  Admit(request);
  ReadRole(input);
}

std::vector<std::string> Seeds() {
  return {
      "/v1/keys/a%2Fb?read=bounded:200ms&on-unmet=refuse&deadline=1s&node=2\ndb:7201\n"
      "https://db:7201\nsame-origin\nBasic c2hvcDpzZWNyZXQ=\nquorate://prod/client/shop",
      "/v1/"
      "keys?prefix=a&from=ab&to=b&limit=10&keys-only&sla=strong@5ms,eventual\n[::1]:7201\n\n\n\n"
      "quorate://prod/member/3",
      "/v1/keys/n?incr=-3&ttl=1m30s&read=session:q1-e5edb9c873c5e0a4-f51f064ae5bad3e7-1-63672-"
      "982e8008\nlocalhost\nnull\ncross-site\nBearer x\n"};
}

}  // namespace quorate::fuzz
