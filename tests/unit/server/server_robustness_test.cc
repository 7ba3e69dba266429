// What clients, peers and browsers may do to a server: each ends in a clear answer, and costs other
// clients nothing.
#include <random>

#include "tests/unit/server/server_test_util.h"

namespace quorate::server::server_robustness_test {
namespace {

class ServerRobustness : public SingleServerTest {
 protected:
  wire::Error RefusalOf(std::string_view bytes) {
    RawClient client(port());
    EXPECT_FALSE(client.Hello().has_error());
    EXPECT_TRUE(client.SendBytes(bytes));
    const auto answer = client.Receive();
    if (!answer) return {};
    EXPECT_TRUE(client.ClosedWithin(seconds(5)));
    return answer->Header<wire::HelloReply>().error();
  }
};

TEST_F(ServerRobustness, UnknownCommandsAndTypesAreRefusedAndTheConnectionLives) {
  Start();
  RawClient client(port());
  client.Hello();
  EXPECT_EQ(client.Call(wire::FrameType::kWrite, wire::RequestHeader(), "").error().code(),
            wire::UNSUPPORTED);
  EXPECT_EQ(client.Call(wire::FrameType::kWrite, wire::RequestHeader(), "\xff\xff").error().code(),
            wire::INVALID);
  // Field 99: an operation of a later version.
  EXPECT_EQ(
      client.Call(wire::FrameType::kWrite, wire::RequestHeader(), "\x9a\x06\x01x").error().code(),
      wire::UNSUPPORTED);
  EXPECT_EQ(
      client.Call(static_cast<wire::FrameType>(200), wire::RequestHeader(), "").error().code(),
      wire::UNSUPPORTED);
  wire::Command of_session;
  of_session.mutable_put()->set_key("k");
  of_session.mutable_session()->set_id(1);
  EXPECT_EQ(
      client.Call(wire::FrameType::kWrite, wire::RequestHeader(), of_session.SerializeAsString())
          .error()
          .code(),
      wire::INVALID)
      << "without a seq it would not be deduplicated";
  of_session.mutable_session()->set_seq(1);
  EXPECT_EQ(
      client.Call(wire::FrameType::kWrite, wire::RequestHeader(), of_session.SerializeAsString())
          .error()
          .code(),
      wire::SESSION_EXPIRED)
      << "nobody opened it";
  EXPECT_FALSE(client.Put("k", "v").has_error());
}

TEST_F(ServerRobustness, GarbageIsAnsweredAndTheConnectionClosed) {
  Start();
  EXPECT_EQ(RefusalOf(std::string(64, '\0')).code(), wire::PROTOCOL);
  EXPECT_EQ(RefusalOf(std::string(64, '\xff')).code(), wire::TOO_LARGE);
  std::string bad_header;
  wire::AppendFrame(bad_header, wire::FrameType::kGet, 0, 1, std::string_view("\xff\xff"), "k");
  EXPECT_EQ(RefusalOf(bad_header).code(), wire::PROTOCOL);
  ExpectServes();
}

TEST_F(ServerRobustness, AnythingButAHelloFirstIsRefused) {
  Start();
  RawClient client(port());
  client.Send(wire::FrameType::kGet, 7, wire::GetRequest(), "k");
  const auto answer = client.Receive();
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->Header<wire::HelloReply>().error().code(), wire::PROTOCOL);
  EXPECT_TRUE(client.ClosedWithin(seconds(5)));
}

TEST_F(ServerRobustness, WrongClusterIsRefused) {
  Start();
  ExpectServes();  // its id is drawn when it is founded
  RawClient client(port());
  EXPECT_EQ(client.Hello(12345).error().code(), wire::WRONG_CLUSTER);
  EXPECT_TRUE(client.ClosedWithin(seconds(5)));
  RawClient right(port());
  EXPECT_FALSE(right.Hello(RawClient(port()).Hello().cluster_id()).has_error());
}

TEST_F(ServerRobustness, RandomBytesAtEveryPort) {
  Start();
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): the same bytes every time
  for (int round = 0; round < 60; ++round) {
    for (const std::uint16_t target :
         {port(), nodes_[0].peer_address.port, nodes_[0].http_address.port}) {
      RawClient client(target);
      ASSERT_TRUE(client.connected());
      if (target == port() && round % 2 == 0) client.Hello();
      std::string bytes(random() % 4096, '\0');
      for (char& byte : bytes) byte = static_cast<char>(random());
      if (round % 3 == 0 && bytes.size() > 20) {
        // A plausible prefix, so that the bytes get past the first check.
        const std::uint32_t length = static_cast<std::uint32_t>(bytes.size()) - 4;
        std::memcpy(bytes.data(), &length, sizeof length);
        bytes[4] = static_cast<char>(wire::kProtocolVersion);
        const std::uint32_t header = random() % (length - 16 + 1);
        std::memcpy(bytes.data() + 16, &header, sizeof header);
      }
      client.SendBytes(bytes);
    }
  }
  ExpectServes();
}

TEST_F(ServerRobustness, EveryPrefixOfAFrameThenSilence) {
  Start();
  wire::Command command;
  command.mutable_put()->set_key("half");
  std::string frame;
  wire::AppendFrame(frame, wire::FrameType::kWrite, 0, 1, wire::RequestHeader(),
                    command.SerializeAsString());
  for (std::size_t size = 0; size < frame.size(); ++size) {
    RawClient client(port());
    client.Hello();
    EXPECT_TRUE(client.SendBytes(std::string_view(frame).substr(0, size)));
  }
  RawClient client(port());
  client.Hello();
  for (const char byte : frame) client.SendBytes({&byte, 1});
  const auto answer = client.Receive();
  ASSERT_TRUE(answer);
  EXPECT_FALSE(answer->Header<wire::ReplyHeader>().has_error());
  ExpectServes();
}

TEST_F(ServerRobustness, AThousandIdleConnections) {
  Start();
  std::vector<std::unique_ptr<RawClient>> idle;
  for (int i = 0; i < 1000; ++i) {
    idle.push_back(std::make_unique<RawClient>(port()));
    ASSERT_TRUE(idle.back()->connected()) << i;
    if (i % 2 == 0) {
      ASSERT_FALSE(idle.back()->Hello().has_error()) << i;
    }
  }
  ExpectServes();
  EXPECT_FALSE(idle[0]->Put("idle", "no more").has_error());
}

TEST_F(ServerRobustness, SilentConnectionsAreClosed) {
  Start([](ServerOptions& options) { options.service.hello_timeout = milliseconds(300); });
  RawClient silent(port());
  EXPECT_TRUE(silent.ClosedWithin(seconds(5)));
  RawClient greeted(port());
  greeted.Hello();
  EXPECT_FALSE(greeted.ClosedWithin(seconds(3)));
}

TEST_F(ServerRobustness, SilentConnectionsDoNotLockPeersOut) {
  Start();
  std::vector<std::unique_ptr<RawClient>> silent;
  for (int i = 0; i < 129; ++i) {
    silent.push_back(std::make_unique<RawClient>(nodes_[0].peer_address.port));
    ASSERT_TRUE(silent.back()->connected()) << i;
  }
  // Sooner than silence alone would end it.
  EXPECT_TRUE(silent.front()->ClosedWithin(seconds(2)));
  EXPECT_FALSE(silent.back()->ClosedWithin(milliseconds(200)));
}

// Their deadlines are over before their turn on the reading thread comes.
// Commands that just fit into a frame, whatever fills them.
TEST_F(ServerRobustness, HalfARequestIsNotHeldForEver) {
  Start([](ServerOptions& options) { options.service.partial_frame_timeout = milliseconds(300); });
  std::string frame;
  wire::AppendFrame(frame, wire::FrameType::kGet, 0, 1, wire::GetRequest(), "key");
  RawClient half(port());
  half.Hello();
  half.SendBytes(std::string_view(frame).substr(0, frame.size() - 1));
  RawClient idle(port());
  idle.Hello();
  EXPECT_TRUE(half.ClosedWithin(seconds(5)));
  EXPECT_FALSE(idle.Put("idle", "lives").has_error());
}

TEST_F(ServerRobustness, ManyHalfRequestsDoNotTakeAllMemory) {
  constexpr std::size_t kLimit = 4 << 20;
  Start([](ServerOptions& options) {
    options.memory.native_clients = kLimit;
    options.service.partial_frame_timeout = seconds(2);
  });
  RawClient bystander(port());
  bystander.Hello();
  wire::Command command;
  command.mutable_put()->set_key("half");
  command.mutable_put()->set_value(std::string(wire::kMaxValueBytes, 'h'));
  std::string frame;
  wire::AppendFrame(frame, wire::FrameType::kWrite, 0, 1, wire::RequestHeader(),
                    command.SerializeAsString());
  frame.pop_back();
  std::vector<std::unique_ptr<RawClient>> hogs;
  int told = 0;
  for (int i = 0; i < 6; ++i) {
    hogs.push_back(std::make_unique<RawClient>(port()));
    hogs.back()->Hello();
    hogs.back()->SendBytes(frame);
    const auto answer = hogs.back()->Receive(milliseconds(200));
    if (!answer) continue;
    const auto error = answer->Header<wire::ReplyHeader>().error();
    EXPECT_EQ(answer->request_id, 1U);
    EXPECT_EQ(error.code(), wire::OVERLOADED);
    EXPECT_EQ(error.want(), kLimit);
    EXPECT_NE(error.message().find("--max-client-bytes"), std::string::npos);
    ++told;
  }
  EXPECT_GE(told, 2);
  EXPECT_FALSE(bystander.Put("small", "value").has_error());
  EXPECT_TRUE(hogs.back()->ClosedWithin(seconds(5)));
  // At the limit small requests are answered: with a refusal until the hogs are closed.
  while (hogs.size() > 4) hogs.pop_back();
  for (int i = 0; i < 100; ++i) {
    const auto reply = bystander.Put("small", "value");
    if (!reply.has_error()) break;
    ASSERT_EQ(reply.error().code(), wire::OVERLOADED);
    std::this_thread::sleep_for(milliseconds(50));
  }
  EXPECT_FALSE(bystander.Put("small", "value").has_error());
  ExpectServes();
}

TEST_F(ServerRobustness, TooManyConnectionsAreToldSo) {
  Start([](ServerOptions& options) { options.service.max_connections = 2; });
  std::this_thread::sleep_for(
      milliseconds(100));  // the connections that waited for the leader are gone
  RawClient first(port());
  RawClient second(port());
  ASSERT_FALSE(first.Hello().has_error());
  ASSERT_FALSE(second.Hello().has_error());
  RawClient third(port());
  const auto answer = third.Receive();
  ASSERT_TRUE(answer);
  const auto error = answer->Header<wire::HelloReply>().error();
  EXPECT_EQ(error.code(), wire::TOO_MANY);
  EXPECT_EQ(error.want(), 2U);
  EXPECT_TRUE(third.ClosedWithin(seconds(5)));
}

TEST_F(ServerRobustness, ConnectionsThatNeverSayHelloKeepNobodyOut) {
  Start([](ServerOptions& options) {
    options.service.max_connections = 4;
    options.service.hello_timeout = seconds(3600);
  });
  std::this_thread::sleep_for(milliseconds(100));  // those that waited for the leader are gone
  RawClient early(port());
  ASSERT_FALSE(early.Hello().has_error());
  std::vector<std::unique_ptr<RawClient>> silent;
  for (int i = 0; i < 20; ++i) silent.push_back(std::make_unique<RawClient>(port()));
  bool greeted = false;
  for (int attempt = 0; attempt < 50 && !greeted; ++attempt) {
    std::this_thread::sleep_for(milliseconds(300));  // the time that all have to say hello
    greeted = RawClient(port()).Hello().cluster_id() != 0;
  }
  EXPECT_TRUE(greeted);
  EXPECT_FALSE(early.Put("early", "value").has_error());
  EXPECT_TRUE(silent.front()->ClosedWithin(seconds(2)));
}

TEST_F(ServerRobustness, ASlowReaderHurtsOnlyItself) {
  Start([](ServerOptions& options) {
    options.service.pause_output_bytes = 256 << 10;
    options.service.max_output_bytes = 1 << 20;
    options.service.stalled_timeout = milliseconds(500);
  });
  {
    RawClient client(port());
    client.Hello();
    ASSERT_FALSE(client.Put("big", std::string(1 << 20, 'b')).has_error());
  }
  RawClient slow(port(), 4096);
  slow.Hello();
  wire::GetRequest request;
  request.mutable_freshness()->set_max_age_us(0);
  std::string burst;
  for (int i = 0; i < 200; ++i) {
    wire::AppendFrame(burst, wire::FrameType::kGet, 0, 100 + i, request, "big");
  }
  ASSERT_TRUE(slow.SendBytes(burst));
  std::this_thread::sleep_for(milliseconds(200));
  ExpectServes();
  // It reads nothing for longer than it may.
  std::this_thread::sleep_for(milliseconds(2500));
  EXPECT_TRUE(slow.ClosedWithin(seconds(5)));
  ExpectServes();
}

TEST_F(ServerRobustness, AnEagerReaderGetsEveryAnswer) {
  Start([](ServerOptions& options) {
    options.service.pause_output_bytes = 256 << 10;
    options.service.max_output_bytes = 4 << 20;
  });
  RawClient client(port());
  client.Hello();
  ASSERT_FALSE(client.Put("big", std::string(100'000, 'b')).has_error());
  wire::GetRequest request;
  request.mutable_freshness();  // eventual: answered while the frames are taken
  std::string burst;
  constexpr int kRequests = 200;
  for (int i = 0; i < kRequests; ++i) {
    wire::AppendFrame(burst, wire::FrameType::kGet, 0, 100 + i, request, "big");
  }
  ASSERT_TRUE(client.SendBytes(burst));
  for (int i = 0; i < kRequests; ++i) {
    const auto answer = client.Receive();
    ASSERT_TRUE(answer) << i;
    EXPECT_EQ(answer->request_id, 100U + i);
    EXPECT_EQ(answer->body.size(), 100'000U);
  }
}

// The longest record after as many small ones as a page takes.
std::string HttpGet(std::uint16_t port, const std::string& request) {
  RawClient client(port);
  client.SendBytes(request);
  client.ClosedWithin(seconds(3));
  return client.buffered();
}

TEST_F(ServerRobustness, HttpAnswersAndRefuses) {
  Start();
  const std::uint16_t http = nodes_[0].http_address.port;
  const auto get = [&](const std::string& path) {
    return HttpGet(http, "GET " + path + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  };
  const std::string metrics = get("/metrics");
  EXPECT_NE(metrics.find("HTTP/1.1 200"), std::string::npos);
  EXPECT_NE(metrics.find("# TYPE quorate_request_duration_seconds histogram"), std::string::npos);
  EXPECT_NE(metrics.find("quorate_role{role=\"leader\"} 1"), std::string::npos);
  EXPECT_NE(metrics.find("quorate_client_memory_limit_bytes " +
                         std::to_string(nodes_[0].memory.native_clients) + "\n"),
            std::string::npos);
  EXPECT_NE(get("/healthz").find("200"), std::string::npos);
  EXPECT_NE(get("/readyz").find("ready"), std::string::npos);
  EXPECT_NE(get("/status").find("\"role\":\"leader\""), std::string::npos);
  EXPECT_NE(get("/nothing").find("403"), std::string::npos) << "only public paths serve any host";
  EXPECT_NE(HttpGet(http, "GET /nothing HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                .find("404"),
            std::string::npos);
  EXPECT_NE(HttpGet(http,
                    "POST /status HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
                    "Content-Length: 0\r\n\r\n")
                .find("405"),
            std::string::npos);
  EXPECT_NE(HttpGet(http, "\x01\x02\x03 nonsense\r\n\r\n").find("400"), std::string::npos);
  EXPECT_NE(
      HttpGet(http, "GET / HTTP/1.1\r\nX: " + std::string(20'000, 'x') + "\r\n\r\n").find("413"),
      std::string::npos);
  ExpectServes();
}

// More than memory holds: answers come by way of the reading thread.
TEST_F(ServerRobustness, TooMuchInFlightIsRefusedAndTheRestAnswered) {
  Start([](ServerOptions& options) { options.service.max_in_flight_requests = 4; });
  RawClient client(port());
  client.Hello();
  wire::Command command;
  command.mutable_put()->set_key("k");
  std::string burst;
  constexpr int kRequests = 64;
  for (int i = 0; i < kRequests; ++i) {
    wire::AppendFrame(burst, wire::FrameType::kWrite, 0, 1 + i, wire::RequestHeader(),
                      command.SerializeAsString());
  }
  ASSERT_TRUE(client.SendBytes(burst));
  int done = 0;
  int overloaded = 0;
  for (int i = 0; i < kRequests; ++i) {
    const auto answer = client.Receive();
    ASSERT_TRUE(answer) << i;
    const auto error = answer->Header<wire::ReplyHeader>().error().code();
    if (error == wire::OK) ++done;
    if (error == wire::OVERLOADED) ++overloaded;
  }
  EXPECT_GE(done, 4);
  EXPECT_GT(overloaded, 0);
  EXPECT_EQ(done + overloaded, kRequests);
  EXPECT_FALSE(client.Put("k", "v").has_error());
}

TEST_F(ServerRobustness, StartingTwiceSaysWhy) {
  Start();
  TestServer same_port(nodes_[0]);
  EXPECT_NE(same_port.error().find("in use"), std::string::npos) << same_port.error();
  ServerOptions same_directory = ClusterOptions(1, directory_.path())[0];
  same_directory.cluster = nodes_[0].cluster;
  TestServer locked(same_directory);
  EXPECT_NE(locked.error(), "");
  ServerOptions empty = ClusterOptions(1, directory_.path() + "/other")[0];
  empty.bootstrap = false;
  TestServer refused(empty);
  EXPECT_NE(refused.error().find("--bootstrap"), std::string::npos) << refused.error();
}

}  // namespace
}  // namespace quorate::server::server_robustness_test
