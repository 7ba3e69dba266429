// Reads, writes and scans over the wire, up to their limits.
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::server_requests_test {
namespace {

using ServerRequests = SingleServerTest;

TEST_F(ServerRequests, PutGetDeleteAndCompare) {
  Start();
  RawClient client(port());
  const auto hello = client.Hello();
  EXPECT_EQ(hello.node_id(), 1U);
  EXPECT_EQ(hello.leader().client_address(), nodes_[0].client_address.ToString());
  const auto put = client.Put("k", "v1");
  EXPECT_EQ(put.certificate().basis(), wire::COMMIT);
  EXPECT_GT(put.mod_index(), 0U);
  std::string value;
  const auto got = client.Get("k", &value);
  EXPECT_EQ(value, "v1");
  EXPECT_EQ(got.mod_index(), put.mod_index());
  EXPECT_EQ(got.certificate().basis(), wire::READ_INDEX);
  EXPECT_GE(got.certificate().applied_index(), put.mod_index());
  EXPECT_FALSE(client.Get("absent").found());

  wire::Command command;
  auto* cas = command.mutable_compare_and_set();
  cas->set_key("k");
  cas->set_value("v2");
  cas->set_mod_index(put.mod_index() + 1000);
  const auto failed =
      client.Call(wire::FrameType::kWrite, wire::RequestHeader(), command.SerializeAsString());
  EXPECT_EQ(failed.error().code(), wire::COMPARE_FAILED);
  EXPECT_EQ(failed.error().have(), put.mod_index());
  EXPECT_GT(failed.certificate().applied_index(), put.mod_index());

  command.mutable_delete_()->set_key("k");
  EXPECT_TRUE(
      client.Call(wire::FrameType::kWrite, wire::RequestHeader(), command.SerializeAsString())
          .found());
  EXPECT_FALSE(
      client.Call(wire::FrameType::kWrite, wire::RequestHeader(), command.SerializeAsString())
          .found());
}

TEST_F(ServerRequests, ASnapshotOfANodeThatHasNotCaughtUpMustBeWanted) {
  const TempDir elsewhere;
  const auto nodes = ClusterOptions(3, elsewhere.path());
  const TestServer alone(nodes[0]);  // so that no leader ever says how old its state is
  ASSERT_EQ(alone.error(), "");
  RawClient client(nodes[0].client_address.port);
  client.Hello();
  wire::RequestHeader header;
  header.set_deadline_ms(200);  // no leader will come
  const auto refused = client.Call(wire::FrameType::kSnapshot, header, "").error();
  EXPECT_EQ(refused.code(), wire::NOT_CAUGHT_UP);
  EXPECT_NE(refused.message().find("index 0"), std::string::npos) << refused.message();
  EXPECT_NE(refused.message().find("--behind-is-fine"), std::string::npos) << refused.message();
  header.clear_deadline_ms();
  header.set_behind_is_fine(true);
  EXPECT_FALSE(client.Call(wire::FrameType::kSnapshot, header, "").has_error());
  Start();
  RawClient leader(port());
  leader.Hello();
  header.set_behind_is_fine(false);
  EXPECT_FALSE(leader.Call(wire::FrameType::kSnapshot, header, "").has_error());
}

TEST_F(ServerRequests, LimitsAreNamed) {
  Start();
  RawClient client(port());
  client.Hello();
  EXPECT_EQ(client.Put("", "v").error().code(), wire::INVALID);
  const auto long_key = client.Put(std::string(wire::kMaxKeyBytes + 1, 'k'), "v").error();
  EXPECT_EQ(long_key.code(), wire::TOO_LARGE);
  EXPECT_EQ(long_key.want(), wire::kMaxKeyBytes);
  const auto long_value = client.Put("k", std::string(wire::kMaxValueBytes + 1, 'v')).error();
  EXPECT_EQ(long_value.code(), wire::TOO_LARGE);
  EXPECT_EQ(long_value.want(), wire::kMaxValueBytes);
  EXPECT_FALSE(
      client.Put(std::string(wire::kMaxKeyBytes, 'k'), std::string(wire::kMaxValueBytes, 'v'))
          .has_error());
  EXPECT_EQ(client.Get("").error().code(), wire::INVALID);
  EXPECT_EQ(client.Get(std::string(wire::kMaxKeyBytes + 1, 'k')).error().code(), wire::TOO_LARGE);
  wire::RequestHeader header;
  header.set_request_id(std::string(65, 'r'));
  wire::Command command;
  command.mutable_put()->set_key("k");
  EXPECT_EQ(
      client.Call(wire::FrameType::kWrite, header, command.SerializeAsString()).error().code(),
      wire::INVALID);
}

TEST_F(ServerRequests, NamesNeedNotBeText) {
  Start();
  RawClient client(port());
  const std::string binary("\0\n\xff\xc3", 4);
  wire::HelloRequest hello;
  hello.set_protocol(wire::kProtocolVersion);
  hello.set_client(binary);
  client.Send(wire::FrameType::kHello, 0, hello);
  const auto greeted = client.Receive();
  ASSERT_TRUE(greeted);
  EXPECT_FALSE(greeted->Header<wire::HelloReply>().has_error());
  wire::GetRequest get;
  wire::ScanRequest scan;
  wire::RequestHeader header;
  header.set_request_id(binary);
  header.set_traceparent(binary);
  *get.mutable_header() = header;
  *scan.mutable_header() = header;
  wire::Command command;
  command.mutable_put()->set_key("k");
  EXPECT_FALSE(
      client.Call(wire::FrameType::kWrite, header, command.SerializeAsString()).has_error());
  EXPECT_FALSE(client.Call(wire::FrameType::kGet, get, "k").has_error());
  EXPECT_FALSE(client.Call(wire::FrameType::kScan, scan, "").has_error());
  EXPECT_FALSE(client.Call(wire::FrameType::kStatus, header, "").has_error());
}

TEST_F(ServerRequests, ScansThatNobodyWaitsForAnyMoreTakeNoRoomForEver) {
  Start();
  RawClient client(port());
  client.Hello();
  std::string burst;
  constexpr int kKeys = 2000;
  wire::Command command;
  for (int i = 0; i < kKeys; ++i) {
    command.mutable_put()->set_key(fmt::format("key{:06}", i));
    wire::AppendFrame(burst, wire::FrameType::kWrite, 0, 1000 + i, wire::RequestHeader(),
                      command.SerializeAsString());
  }
  ASSERT_TRUE(client.SendBytes(burst));
  for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(client.Receive()) << i;
  wire::ScanRequest scan;
  scan.mutable_freshness();  // eventual
  scan.set_first("key");
  scan.set_count_only(true);
  scan.set_max_items(100000);
  scan.mutable_header()->set_deadline_ms(1);
  constexpr int kScans = 400;
  int answered = 0;
  for (int i = 0; i < kScans; ++i) {
    client.Send(wire::FrameType::kScan, 10'000 + i, scan);
    if (i % 16 == 15) std::this_thread::sleep_for(milliseconds(6));
  }
  while (answered < kScans && client.Receive()) ++answered;
  EXPECT_EQ(answered, kScans);
  // Every one has left the count of those that run, or will once its job's turn has come.
  scan.mutable_header()->set_deadline_ms(5000);
  for (int i = 0; i < 200; ++i) {
    if (!client.Call(wire::FrameType::kScan, scan, {}).has_error()) break;
    std::this_thread::sleep_for(milliseconds(50));
  }
  for (int i = 0; i < 8; ++i) client.Send(wire::FrameType::kScan, 20'000 + i, scan);
  for (int i = 0; i < 8; ++i) {
    const auto answer = client.Receive();
    ASSERT_TRUE(answer);
    EXPECT_FALSE(answer->Header<wire::ReplyHeader>().has_error());
  }
  // A node that stops with scans queued and cursors open stops all the same.
  scan.set_count_only(false);
  for (int i = 0; i < 8; ++i) client.Send(wire::FrameType::kScan, 30'000 + i, scan);
  server_->Stop();
}

TEST_F(ServerRequests, CommandsAsLongAsAFrameAreAnswered) {
  Start();
  RawClient client(port());
  client.Hello();
  std::string empty;
  wire::AppendFrame(empty, wire::FrameType::kWrite, 0, 1, wire::RequestHeader(), "");
  const std::size_t room = wire::kMaxClientFrameBytes - (empty.size() - sizeof(std::uint32_t));
  wire::Command command;
  command.mutable_put()->set_key("padded");
  const std::string put = command.SerializeAsString();
  for (const std::size_t spare : {0, 1, 2, 7, 8, 15, 16, 17, 24, 32, 64}) {
    // Field 99, which no version knows, of a length that takes four bytes.
    const std::size_t padding = room - spare - put.size() - 6;
    std::string body = put + "\x9a\x06";
    for (std::size_t left = padding, i = 0; i < 4; ++i, left >>= 7) {
      body += static_cast<char>((left & 0x7f) | (i < 3 ? 0x80 : 0));
    }
    body.append(padding, 'p');
    ASSERT_EQ(body.size(), room - spare);
    const auto code = client.Call(wire::FrameType::kWrite, wire::RequestHeader(), body).error().code();
    EXPECT_TRUE(code == wire::TOO_LARGE || code == wire::UNSUPPORTED) << spare << ": " << code;
  }
  auto* cas = command.mutable_compare_and_set();
  cas->set_key("compared");
  for (const std::size_t spare : {16, 20, 24, 32, 64}) {
    cas->set_value(std::string(wire::kMaxValueBytes - spare, 'v'));
    cas->set_expected_value(std::string(wire::kMaxValueBytes - spare, 'e'));
    const std::string body = command.SerializeAsString();
    if (body.size() > room) continue;
    const auto error = client.Call(wire::FrameType::kWrite, wire::RequestHeader(), body).error();
    EXPECT_TRUE(error.code() == wire::COMPARE_FAILED || error.code() == wire::TOO_LARGE)
        << wire::Code_Name(error.code());
  }
  ExpectServes();
}

TEST_F(ServerRequests, ScansGoOnAtOneIndex) {
  Start();
  RawClient client(port());
  client.Hello();
  for (int i = 0; i < 10; ++i) client.Put("scan" + std::to_string(i), "v");
  wire::ScanRequest request;
  request.mutable_freshness()->set_max_age_us(0);
  request.set_first("scan");
  request.set_last("scao");
  request.set_max_items(4);
  std::string body;
  auto reply = client.Call(wire::FrameType::kScan, request, {}, &body);
  wire::ScanPage page;
  ASSERT_TRUE(page.ParseFromString(body));
  ASSERT_EQ(page.items_size(), 4);
  ASSERT_NE(page.cursor(), 0U);
  const auto index = reply.certificate().applied_index();
  client.Put("scan99", "later");
  int items = page.items_size();
  while (page.cursor() != 0) {
    wire::ScanRequest next;
    next.set_cursor(page.cursor());
    reply = client.Call(wire::FrameType::kScan, next, {}, &body);
    ASSERT_TRUE(page.ParseFromString(body));
    EXPECT_EQ(reply.certificate().applied_index(), index);
    items += page.items_size();
  }
  EXPECT_EQ(items, 10);
  wire::ScanRequest unknown;
  unknown.set_cursor(4711);
  EXPECT_EQ(client.Call(wire::FrameType::kScan, unknown, {}).error().code(), wire::CURSOR_EXPIRED);
  for (int i = 0; i < 16; ++i) {
    EXPECT_FALSE(client.Call(wire::FrameType::kScan, request, {}).has_error()) << i;
  }
  EXPECT_EQ(client.Call(wire::FrameType::kScan, request, {}).error().code(), wire::TOO_MANY);
}

TEST_F(ServerRequests, ConcurrentScansWaitForAPlaceUnlessAllCursorsAreAbandoned) {
  Start();
  RawClient client(port());
  client.Hello();
  for (const char* key : {"a", "b"}) client.Put(key, "v");
  for (const auto& [page_items, expected] : {std::pair(10U, 300), std::pair(1U, 16)}) {
    wire::ScanRequest scan;
    scan.mutable_freshness()->set_max_age_us(0);
    scan.set_max_items(page_items);
    std::string burst;
    for (int i = 0; i < 300; ++i) {
      wire::AppendFrame(burst, wire::FrameType::kScan, 0, 1000 + i, scan, std::string_view());
    }
    ASSERT_TRUE(client.SendBytes(burst));
    int served = 0;
    for (int i = 0; i < 300; ++i) {
      const auto answer = client.Receive();
      ASSERT_TRUE(answer) << i;
      const auto header = answer->Header<wire::ReplyHeader>();
      EXPECT_TRUE(!header.has_error() || header.error().code() == wire::TOO_MANY);
      if (!header.has_error()) ++served;
    }
    EXPECT_EQ(served, expected);
  }
}

TEST_F(ServerRequests, AScanPageFitsIntoAFrameWhateverItHolds) {
  Start();
  RawClient client(port());
  client.Hello();
  const std::string small(1 << 10, 's');
  wire::Command command;
  std::string burst;
  constexpr int kSmall = 1023;
  for (int i = 0; i < kSmall; ++i) {
    command.mutable_put()->set_key(fmt::format("page{:06}", i));
    command.mutable_put()->set_value(small);
    wire::AppendFrame(burst, wire::FrameType::kWrite, 0, 1000 + i, wire::RequestHeader(),
                      command.SerializeAsString());
  }
  ASSERT_TRUE(client.SendBytes(burst));
  for (int i = 0; i < kSmall; ++i) {
    const auto answer = client.Receive();
    ASSERT_TRUE(answer) << i;
    ASSERT_FALSE(answer->Header<wire::ReplyHeader>().has_error()) << i;
  }
  ASSERT_FALSE(client.Put("page999999", std::string(wire::kMaxValueBytes, 'l')).has_error());
  for (const std::uint32_t max_items : {0U, 10'000U}) {
    wire::ScanRequest request;
    request.mutable_freshness()->set_max_age_us(0);
    request.set_first("page");
    request.set_last("pagf");
    request.set_max_items(max_items);
    int items = 0;
    do {
      client.Send(wire::FrameType::kScan, 1, request);
      const auto answer = client.Receive();
      ASSERT_TRUE(answer);
      ASSERT_FALSE(answer->Header<wire::ReplyHeader>().has_error());
      EXPECT_LE(wire::kFrameHeaderBytes + answer->header.size() + answer->body.size(),
                wire::kMaxClientFrameBytes);
      wire::ScanPage page;
      ASSERT_TRUE(page.ParseFromString(answer->body));
      items += page.items_size();
      request.Clear();
      request.set_cursor(page.cursor());
    } while (request.cursor() != 0);
    EXPECT_EQ(items, kSmall + 1);
  }
}

TEST_F(ServerRequests, ReadsFromDisk) {
  Start([](ServerOptions& options) {
    options.database.memtable_bytes = 64 << 10;
    options.database.cache_bytes = 0;
  });
  RawClient client(port());
  client.Hello();
  const std::string padding(2000, 'p');
  constexpr int kKeys = 400;
  for (int i = 0; i < kKeys; ++i) {
    ASSERT_FALSE(client.Put("disk" + std::to_string(i), std::to_string(i) + padding).has_error());
  }
  for (int i = 0; i < kKeys; ++i) {
    for (const bool strong : {true, false}) {
      std::string value;
      const auto reply = client.Get("disk" + std::to_string(i), &value, strong);
      ASSERT_TRUE(reply.found()) << i;
      EXPECT_EQ(value, std::to_string(i) + padding);
    }
  }
}

TEST_F(ServerRequests, RestartsWithWhatItAcknowledged) {
  Start();
  {
    RawClient client(port());
    client.Hello();
    ASSERT_FALSE(client.Put("kept", "value").has_error());
  }
  server_->Stop();
  server_ = std::make_unique<TestServer>(nodes_[0]);
  ASSERT_EQ(server_->error(), "");
  ASSERT_EQ(WaitForLeader(nodes_), 1U);
  RawClient client(port());
  client.Hello();
  std::string value;
  EXPECT_TRUE(client.Get("kept", &value).found());
  EXPECT_EQ(value, "value");
}

}  // namespace
}  // namespace quorate::server::server_requests_test
