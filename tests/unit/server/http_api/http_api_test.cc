// The parts of /v1/ that need no cluster: access rules, parameters, replies, and that openapi.json
// matches the routes.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "src/format/line.h"
#include "src/gateway/access/access_rules.h"
#include "src/gateway/message/replies.h"
#include "src/http_api/openapi.h"
#include "src/http_api/parsing/parameters.h"
#include "src/http_api/routes.h"

namespace quorate::http_api::http_api_test {
namespace {

using boost::asio::ip::make_address;
using Fields = std::vector<std::pair<std::string_view, std::string_view>>;

const gateway::AccessRules kHere{.allow_remote = false, .host_names = {"node1.example"}};

bool MayAsk(const Fields& fields, const char* from = "127.0.0.1",
            const gateway::AccessRules& rules = kHere) {
  HttpRequest request;
  request.remote_address = make_address(from);
  request.headers = fields;
  return gateway::ValidateAccess(request, rules).has_value();
}

TEST(JsonLine, HasTheTextOfTheTree) {
  const auto fill = [](auto& json, std::string_view text) {
    AddBytes(json, "key", text);
    json["most"] = ~std::uint64_t{0};
    json["negative"] = -7;
    json["zero"] = 0.0;
    json["part"] = 0.001;
    json["yes"] = true;
    json["nothing"] = Json();
    json["error"] = Json{{"code", "A"}};
  };
  for (const char* text : {"", "plain", "a\"b\\c", "line\n\x01\x7f", "gr\xc3\xbcn", "\xff\xfe"}) {
    Json tree;
    JsonLine line;
    fill(tree, text);
    fill(line, text);
    EXPECT_EQ(std::move(line).Finish(), gateway::ToJsonLine(tree));
  }
}

TEST(AccessRules, BeyondLoopbackOnlyWhenAllowed) {
  for (const char* here : {"127.0.0.1", "127.8.9.1", "::1", "::ffff:127.0.0.1"}) {
    EXPECT_TRUE(MayAsk({}, here)) << here;
  }
  const gateway::AccessRules everywhere{.allow_remote = true, .host_names = {}};
  for (const char* elsewhere : {"192.0.2.7", "2001:db8::7", "::ffff:192.0.2.7"}) {
    EXPECT_FALSE(MayAsk({}, elsewhere)) << elsewhere;
    EXPECT_TRUE(MayAsk({}, elsewhere, everywhere)) << elsewhere;
  }
}

TEST(AccessRules, AHostThatIsNobodysHereIsRefused) {
  for (const char* host : {"127.0.0.1:7201", "localhost", "LocalHost:7201", "[::1]:7201", "[::1]",
                           "192.0.2.7:80", "Node1.example:7201"}) {
    EXPECT_TRUE(MayAsk({{"host", host}})) << host;
  }
  for (const char* host :
       {"evil.example", "evil.example:7201", "localhost.evil.example", ":", "["}) {
    EXPECT_FALSE(MayAsk({{"Host", host}})) << host;
  }
}

TEST(AccessRules, PagesOfOtherOriginsAreRefused) {
  const Fields host = {{"Host", "127.0.0.1:7201"}};
  const auto with = [&](std::string_view name, std::string_view value) {
    Fields fields = host;
    fields.emplace_back(name, value);
    return MayAsk(fields);
  };
  EXPECT_TRUE(with("Origin", "http://127.0.0.1:7201"));
  EXPECT_TRUE(with("Sec-Fetch-Site", "same-origin"));
  EXPECT_TRUE(with("Sec-Fetch-Site", "none"));
  for (const char* origin :
       {"http://evil.example", "null", "http://127.0.0.1:8000", "http://127.0.0.1"}) {
    EXPECT_FALSE(with("Origin", origin)) << origin;
  }
  EXPECT_FALSE(with("Sec-Fetch-Site", "cross-site"));
  EXPECT_FALSE(with("sec-fetch-site", "same-site"));
}

TEST(Parameters, AreReadLikeFlags) {
  const std::vector<std::string_view> known = {"read", "key", "deadline", "incr", "count", "node"};
  const auto parsed = ParseParameters(
      "read=bounded:200ms&key=a%2Fb&key=c+d&deadline=1.5s&incr=-3&count&node=2", known);
  ASSERT_TRUE(parsed) << parsed.error();
  EXPECT_EQ(ToString(parsed->read), "bounded:200ms");
  EXPECT_EQ(parsed->keys, (std::vector<std::string>{"a/b", "c d"}));
  EXPECT_EQ(parsed->deadline, std::chrono::milliseconds(1500));
  EXPECT_EQ(parsed->incr, -3);
  EXPECT_TRUE(parsed->count);
  for (const char* wrong : {"raed=strong", "prefix=a", "read=weak", "deadline=5", "incr=x",
                            "key=%4", "key=%zz", "count=perhaps", "node=0", "="}) {
    EXPECT_FALSE(ParseParameters(wrong, known)) << wrong;
  }
}

TEST(Outcome, OnlyWhatMayHaveHappenedIsA504AndOnlyWhatDidNotIsToBeTriedAgain) {
  const auto refused = [](ErrorCode code, ErrorClass error_class) {
    Error error;
    error.code = code;
    error.error_class = error_class;
    const HttpReply reply = gateway::ErrorReply(error);
    const bool again = !reply.headers.empty() && reply.headers[0].first == "Retry-After";
    return std::pair(reply.status, again);
  };
  EXPECT_EQ(refused(ErrorCode::kConnectionLost, ErrorClass::kUnknown), std::pair(504U, false));
  EXPECT_EQ(refused(ErrorCode::kNoLeader, ErrorClass::kUnknown), std::pair(504U, false));
  EXPECT_EQ(refused(ErrorCode::kNoLeader, ErrorClass::kNotExecuted), std::pair(503U, true));
  EXPECT_EQ(refused(ErrorCode::kDeadline, ErrorClass::kNotExecuted), std::pair(503U, true));
  EXPECT_EQ(refused(ErrorCode::kCompareFailed, ErrorClass::kFinal), std::pair(412U, false));
}

TEST(Challenge, IsNotSentWithoutTls) {
  Error error;
  error.code = ErrorCode::kDenied;
  error.cause = ErrorCause::kAuthenticationRequired;
  HttpReply reply = gateway::ErrorReply(error);
  EXPECT_EQ(reply.status, 401U);
  gateway::WithoutChallenge([&reply](HttpReply sent) { reply = std::move(sent); })(
      gateway::ErrorReply(error));
  EXPECT_EQ(reply.status, 403U);
  EXPECT_TRUE(reply.headers.empty());
}

// openapi.json.

using Offer = std::set<std::string>;  // "GET /v1/keys ?prefix"

Offer OfferOf(const std::vector<Route>& routes) {
  Offer offer;
  for (const Route& route : routes) {
    const std::string name = std::string(route.method) + " " + std::string(route.path);
    offer.insert(name);
    for (const std::string_view parameter : route.parameters) {
      offer.insert(name + " ?" + std::string(parameter));
    }
  }
  return offer;
}

Offer OfferOf(const nlohmann::json& description) {
  Offer offer;
  for (const auto& [path, methods] : description.at("paths").items()) {
    for (const auto& [method, operation] : methods.items()) {
      if (method == "parameters") continue;
      std::string name = method;
      for (char& c : name) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
      name += " " + path;
      offer.insert(name);
      for (const auto& given : operation.value("parameters", nlohmann::json::array())) {
        const auto& parameter = given.contains("$ref")
                                    ? description.at(nlohmann::json::json_pointer(
                                          given.at("$ref").get<std::string>().substr(1)))
                                    : given;
        if (parameter.at("in") == "query") {
          offer.insert(name + " ?" + parameter.at("name").get<std::string>());
        }
      }
    }
  }
  return offer;
}

TEST(OpenApi, SaysWhatThereIs) {
  const auto description = nlohmann::json::parse(kOpenApi);
  EXPECT_EQ(OfferOf(description), OfferOf(Routes()));
  std::vector<Route> other = Routes();
  other.back().parameters.push_back("one-more");
  EXPECT_NE(OfferOf(description), OfferOf(other));
}

}  // namespace
}  // namespace quorate::http_api::http_api_test
