// The JSON API without a cluster: conversion of messages, routes, replies and streams.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include "src/etcd_api/json/json_call.h"
#include "src/etcd_api/json/json_reader.h"
#include "src/etcd_api/json/json_writer.h"
#include "src/etcd_api/json/routes.h"
#include "src/etcd_api/json/serve_json.h"
#include "src/etcd_api/kv/responses.h"
#include "src/etcd_api/proto/etcd.pb.h"

namespace quorate::etcd_api::json::json_api_test {
namespace {

template <typename Message>
Message Read(std::string_view type, std::string_view json) {
  const Parsed<std::string> encoded = ReadJsonMessage(*FindMessageType(type), json);
  Message message;
  EXPECT_TRUE(encoded && message.ParseFromString(*encoded)) << (encoded ? "" : encoded.error());
  return message;
}

std::string ErrorOf(std::string_view type, std::string_view json) {
  const Parsed<std::string> encoded = ReadJsonMessage(*FindMessageType(type), json);
  return encoded ? "" : encoded.error();
}

std::string ObjectWith(std::string_view name, std::string_view value) {
  return std::string("{\"").append(name).append("\":").append(value).append("}");
}

std::string Write(std::string_view type, std::string_view encoded) {
  std::string json;
  AppendJsonMessage(json, *FindMessageType(type), encoded);
  return json;
}

TEST(JsonReader, AcceptsBothNamesAndIgnoresNullsAndUnknownFields) {
  const auto range = Read<pb::RangeRequest>(
      "RangeRequest", R"({"x":{"key":[1.5,{"limit":7}]},"rangeEnd":"Yg==","key":"YQ==","KEY":"!",)"
                      R"("limit":null,"sort_order":"DESCEND","sortTarget":3,"keys_only":true})");
  EXPECT_EQ(range.key() + range.range_end(), "ab");
  EXPECT_EQ(range.limit(), 0);
  EXPECT_EQ(range.sort_order(), pb::DESCEND);
  EXPECT_EQ(range.sort_target(), pb::SortTarget::MOD);
  EXPECT_TRUE(range.keys_only());
  EXPECT_EQ(ErrorOf("RangeRequest", "null"), "");
}

TEST(JsonReader, ReadsNumbersExactly) {
  const auto grant = Read<pb::LeaseGrantRequest>(
      "LeaseGrantRequest", R"({"TTL":9223372036854775807,"ID":"-9223372036854775808"})");
  EXPECT_EQ(grant.ttl(), INT64_MAX);
  EXPECT_EQ(grant.id(), INT64_MIN);
  EXPECT_EQ(Read<pb::MoveLeaderRequest>("MoveLeaderRequest", R"({"targetID":18446744073709551615})")
                .targetid(),
            UINT64_MAX);
  for (const char* id : {"9223372036854775808", R"("9223372036854775808")", "5.1e+14", "1.5",
                         R"("")", R"("0x10")", "true", "[1]", "{}"}) {
    EXPECT_EQ(ErrorOf("LeaseGrantRequest", ObjectWith("ID", id)),
              "the field 'ID' must be a signed 64-bit integer")
        << id;
  }
  EXPECT_NE(ErrorOf("MoveLeaderRequest", R"({"targetID":-1})"), "");
}

TEST(JsonReader, AcceptsEveryFormOfBytes) {
  for (const char* value :
       {R"("+/8=")", R"("+/8")", R"("-_8=")", R"("+/\r\n8=\n")", R"("+/9=")", "[251,255]"}) {
    EXPECT_EQ(Read<pb::PutRequest>("PutRequest", ObjectWith("value", value)).value(), "\xfb\xff");
  }
  for (const char* value : {R"("!")", R"("Y")", R"("YQ=")", R"("Y=Q=")", R"("====")", "[256]",
                            R"(["YQ=="])", "[[1]]", "[null]", "1"}) {
    EXPECT_NE(ErrorOf("PutRequest", ObjectWith("value", value)), "") << value;
  }
}

TEST(JsonReader, KeepsZerosAndEmptyMessagesThatSelectAOneof) {
  const auto txn = Read<pb::TxnRequest>(
      "TxnRequest", R"({"compare":[{"create_revision":0,"range_end":"AA=="}],"failure":[],)"
                    R"("success":[{"request_txn":{"success":[{"requestPut":{}}]}},{}]})");
  EXPECT_EQ(txn.compare(0).target_union_case(), pb::Compare::kCreateRevision);
  EXPECT_EQ(txn.compare(0).range_end(), std::string(1, '\0'));
  EXPECT_TRUE(txn.success(0).request_txn().success(0).has_request_put());
  EXPECT_EQ(txn.success_size(), 2);
  const auto watch =
      Read<pb::WatchRequest>("WatchRequest", R"({"create_request":{"filters":["NODELETE",0]}})");
  EXPECT_EQ(watch.create_request().filters_size(), 2);
}

TEST(JsonReader, RejectsWrongShapesAndDeepNesting) {
  for (const char* json : {"[]", "1", R"("")", "{", R"({"compare":{}})", R"({"compare":[null]})",
                           R"({"compare":[[]]})", R"({"success":[],"success":[]})",
                           R"({"compare":[{"target":"mod"}]})"}) {
    EXPECT_NE(ErrorOf("TxnRequest", json), "") << json;
  }
  const auto nested = [](std::size_t arrays) {
    return R"({"x":)" + std::string(arrays, '[') + std::string(arrays, ']') + "}";
  };
  EXPECT_EQ(ErrorOf("TxnRequest", nested(kMaxJsonDepth - 1)), "");
  EXPECT_NE(ErrorOf("TxnRequest", nested(kMaxJsonDepth)), "");
}

TEST(JsonWriter, WritesTheFormOfEtcd) {
  pb::WatchResponse response;
  response.mutable_header()->set_cluster_id(UINT64_MAX);
  response.set_watch_id(-1);
  response.set_canceled(true);
  response.set_cancel_reason("a\"\n");
  response.add_events()->mutable_kv()->set_key("\xfb\xff");
  response.add_events()->set_type(pb::DELETE);
  response.mutable_events(1)->mutable_kv();
  EXPECT_EQ(
      Write("WatchResponse", response.SerializeAsString()),
      R"({"header":{"cluster_id":"18446744073709551615"},"watch_id":"-1","canceled":true,)"
      R"("cancel_reason":"a\"\n","events":[{"kv":{"key":"+/8="}},{"type":"DELETE","kv":{}}]})");
}

TEST(JsonWriter, AcceptsFieldsInAnyOrderAndExplicitZeros) {
  using namespace std::string_view_literals;
  EXPECT_EQ(Write("RangeResponse", "\x12\x00\x20\x02\x18\x00\x12\x00\x0a\x00"sv),
            R"({"header":{},"kvs":[{},{}],"count":"2"})");
}

TEST(GatewayRoutes, NameExistingMessages) {
  for (const Route& route : Routes()) {
    EXPECT_EQ(FindRoute("/v3alpha/" + std::string(route.path)), &route);
    if (route.messages.empty()) continue;
    EXPECT_NE(FindMessageType(std::string(route.messages) + "Request"), nullptr) << route.path;
    EXPECT_NE(FindMessageType(std::string(route.messages) + "Response"), nullptr) << route.path;
  }
  EXPECT_TRUE(IsLongRunningPath("/v3beta/lock/lock"));
  EXPECT_FALSE(IsLongRunningPath("/v3/lease/keepalive"));
  EXPECT_FALSE(IsJsonPath("/v3"));
}

// Records each notification as a letter.
struct Recorder : Call::Listener {
  void OnMessage(std::string_view /*message*/) override { events += 'm'; }
  void OnEndOfRequests() override { events += 'e'; }
  void OnWritable() override { events += 'w'; }
  void OnCancelled() override { events += 'c'; }

  std::string events;
};

struct GatewayCall : ::testing::Test {
  void Post(std::string_view path, std::string_view body) {
    http.account = std::make_shared<memory::Account>(pool, memory::Port::kEtcd);
    http.method = "POST";
    http.target = path;
    http.body = body;
    ServeJson(
        loop, http, [this](HttpReply sent) { reply = std::move(sent); },
        [this](const std::shared_ptr<Call>& started) { call = started; });
  }
  std::string Events() {
    loop.restart();
    loop.poll();
    return recorder->events;
  }
  memory::Charge FillPool() const {
    return memory::Charge(std::make_shared<memory::Account>(pool, memory::Port::kEtcd),
                          pool->State(memory::Port::kEtcd).Free());
  }
  HttpChunk NextChunk() const {
    HttpChunk chunk;
    reply.next_chunk([&](HttpChunk sent) { chunk = std::move(sent); });
    return chunk;
  }

  boost::asio::io_context loop;
  std::shared_ptr<memory::Pool> pool = std::make_shared<memory::Pool>(64 << 20);
  HttpRequest http;
  HttpReply reply{.status = 0};
  std::shared_ptr<Call> call;
  std::shared_ptr<Recorder> recorder = std::make_shared<Recorder>();
};

TEST_F(GatewayCall, PassesMetadataAndErrors) {
  http.headers = {{"Grpc-Metadata-Host", "other"}, {"grpc-metadata-Token", "t"}, {"Host", "real"}};
  Post("/v3/kv/put?x", " ");
  EXPECT_EQ(call->method(), "/etcdserverpb.KV/Put");
  EXPECT_EQ(call->request().Header("token"), "t");
  EXPECT_EQ(call->request().Header("host"), "real");
  call->SetListener(recorder);
  call->Finish({Code::kNotFound, "a\xff", "b\r\nc"});
  EXPECT_EQ(Events(), "me");
  EXPECT_EQ(reply.status, 404U);
  EXPECT_EQ(reply.body, R"({"error":"a\\xff","code":5,"message":"a\\xff"})");
  EXPECT_EQ(reply.headers.at(0).second, R"(b\r\nc)");
}

TEST_F(GatewayCall, StreamsOneLinePerChunkWithBackPressure) {
  Post("/v3/watch", "{}\n{} {}");
  call->PauseReading(true);
  call->SetListener(recorder);
  EXPECT_EQ(Events(), "");
  call->PauseReading(false);
  EXPECT_EQ(Events(), "mmme");
  pb::WatchResponse large;
  large.set_cancel_reason(std::string(kMaxQueuedLineBytes, 'x'));
  call->Send({""});
  call->Send({large.SerializeAsString()});
  EXPECT_EQ(NextChunk().bytes, "{\"result\":{}}\n");
  EXPECT_EQ(NextChunk().then, HttpChunk::Then::kMore);
  EXPECT_FALSE(call->writable());
  HttpChunk last;
  reply.next_chunk([&](HttpChunk sent) { last = std::move(sent); });
  EXPECT_EQ(Events(), "mmmew");
  call->Finish({Code::kUnavailable, "gone"});
  EXPECT_EQ(last.bytes, R"({"error":{"grpc_code":14,"http_code":503,"message":"gone",)"
                        R"("http_status":"Service Unavailable","code":14}})"
                        "\n");
  EXPECT_EQ(last.then, HttpChunk::Then::kEnd);
  EXPECT_EQ(reply.status, 200U);
}

TEST_F(GatewayCall, ConvertsALargeResponseAsTheClientReadsIt) {
  pb::TxnResponse response;
  response.set_succeeded(true);
  response.add_responses()->mutable_response_put();
  pb::RangeResponse& range = *response.add_responses()->mutable_response_range();
  for (int i = 0; i < 1'000; ++i) range.add_kvs()->set_value(std::string(1'000, 'v'));
  range.set_count(1'000);
  response.add_responses()->mutable_response_txn();
  Post("/v3/kv/txn", "");
  call->Send({response.SerializeAsString()});
  call->Finish({});
  EXPECT_GT(pool->used(), 1'000'000U);
  std::string json = reply.body;
  for (HttpChunk chunk; chunk.then == HttpChunk::Then::kMore; json += chunk.bytes) {
    chunk = NextChunk();
    ASSERT_LT(chunk.bytes.size(), 2 * JsonSteps::kStepBytes);
  }
  EXPECT_EQ(json, Write("TxnResponse", response.SerializeAsString()));
  EXPECT_LT(pool->used(), 10'000U);
}

TEST_F(GatewayCall, ConvertsRecordsWhoseLongValuesArePiecesOfTheirOwn) {
  std::vector<Item> items;
  for (const std::size_t size : {0U, 5'000U, 10U, 300'000U, 5'000U}) {
    Item& item = items.emplace_back();
    item.key = "key" + std::to_string(items.size());
    item.value.assign(size, 'v');
    item.lease = items.size() / 2 % 2;
  }
  const KeySpace keys("");
  pb::ResponseOp response;
  response.mutable_response_range();
  kv::FillResponse({.items = items}, keys, response);
  const std::string expected = response.response_range().SerializeAsString();
  Pieces pieces;
  kv::AppendRecords(items, keys, response, pieces);
  EXPECT_EQ(std::accumulate(pieces.begin(), pieces.end(), std::string()), expected);

  Post("/v3/kv/range", "{}");
  call->SendPieces({std::move(pieces)});
  call->Finish({});
  std::string json = reply.body;
  for (HttpChunk chunk; chunk.then == HttpChunk::Then::kMore; json += chunk.bytes) {
    chunk = NextChunk();
  }
  EXPECT_EQ(json, Write("RangeResponse", expected));
}

TEST_F(GatewayCall, ConvertsALargeLineInStepsAndSendsItWhole) {
  pb::WatchResponse response;
  for (int i = 0; i < 500; ++i)
    response.add_events()->mutable_kv()->set_key(std::string(1'000, 'k'));
  Post("/v3/watch", "{}");
  call->Send({response.SerializeAsString()});
  HttpChunk chunk;
  reply.next_chunk([&](HttpChunk sent) { chunk = std::move(sent); });
  EXPECT_GE(loop.poll(), 4U);
  EXPECT_EQ(chunk.bytes,
            ObjectWith("result", Write("WatchResponse", response.SerializeAsString())) + "\n");
}

TEST_F(GatewayCall, SendsAResponseWithinItsReservationWhileMemoryIsFull) {
  for (const std::string_view path : {"/v3/election/leader", "/v3/election/observe"}) {
    for (const std::size_t size : {50'000U, 200'000U, 200'001U, 1'000'000U}) {
      pb::LeaderResponse response;
      response.mutable_kv()->set_value(std::string(size, 'v'));
      response.mutable_kv()->set_lease(7);
      const std::string message = response.SerializeAsString();
      Post(path, "");
      memory::Charge reserved(http.account, call->MemoryToSend(message.size()));
      const std::size_t limit = http.account->held();
      const memory::Charge others = FillPool();
      call->Send({message, std::move(reserved)});
      call->Finish({});
      std::string json = reply.body;
      EXPECT_GE(reply.reserved.bytes(), json.size());
      for (bool more = reply.next_chunk != nullptr; more; Events()) {
        reply.next_chunk([&](const HttpChunk& chunk) {
          EXPECT_GE(chunk.reserved.bytes(), chunk.bytes.size());
          EXPECT_LE(http.account->held(), limit);
          json += chunk.bytes;
          more = chunk.then == HttpChunk::Then::kMore;
        });
      }
      const std::string whole = Write("LeaderResponse", message);
      EXPECT_TRUE(json == (path.ends_with("leader") ? whole : ObjectWith("result", whole) + "\n"))
          << path << " " << size;
    }
  }
}

TEST_F(GatewayCall, AStreamWithoutMemoryWaitsForItsQueue) {
  Post("/v3/watch", "");
  call->SetListener(recorder);
  pb::WatchResponse response;
  response.set_cancel_reason(std::string(kMaxQueuedLineBytes / 8, 'x'));
  call->Send({response.SerializeAsString()});
  EXPECT_TRUE(call->writable());
  memory::Charge others = FillPool();
  EXPECT_FALSE(call->writable());
  others = {};
  NextChunk();
  EXPECT_EQ(Events(), "ew");
  reply = {};
}

TEST_F(GatewayCall, GivesAnEarlyStreamErrorItsHttpStatus) {
  Post("/v3/lease/keepalive", "{}");
  call->Finish({Code::kUnavailable, "gone"});
  EXPECT_EQ(reply.status, 503U);
  EXPECT_EQ(NextChunk().then, HttpChunk::Then::kEnd);
}

TEST_F(GatewayCall, IsCancelledWhenTheChunkSourceIsReleased) {
  Post("/v3/election/observe", "");
  call->SetListener(recorder);
  call->Send({""});
  reply = {};
  EXPECT_TRUE(call->ended());
  EXPECT_EQ(Events(), "mec");
}

TEST_F(GatewayCall, IsCancelledBeforeItsReply) {
  Post("/v3/lock/lock", "");
  call->SetListener(recorder);
  http.on_abandoned();
  call->Finish({});
  EXPECT_EQ(Events(), "mec");
  EXPECT_EQ(reply.status, 0U);
}

TEST_F(GatewayCall, EndsAtItsDeadline) {
  http.headers = {{"Grpc-Timeout", "1n"}};
  Post("/v3/lock/lock", "");
  call->SetListener(recorder);
  loop.run();
  EXPECT_EQ(Events(), "mec");
  EXPECT_EQ(reply.status, 504U);
}

TEST_F(GatewayCall, LimitsTheRequestsOfAStream) {
  std::string body;
  for (int i = 0; i <= 10'000; ++i) body += "{}";
  Post("/v3/watch", body);
  EXPECT_EQ(reply.status, 400U);
  EXPECT_EQ(call, nullptr);
}

}  // namespace
}  // namespace quorate::etcd_api::json::json_api_test
