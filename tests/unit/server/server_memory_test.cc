// A connection that takes all the memory that it can does not harm the others.
#include "client/proto/limits.h"
#include "src/server/rpc/request_memory.h"
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::server_memory_test {

constexpr std::uint32_t kShortDeadlineMs = 500;

class ServerMemory : public SingleServerTest {
 protected:
  void SetUp() override {
    Start([](ServerOptions& options) {
      options.memory.native_clients = 8 << 20;
      ScaleDefaultDeadline(options);
    });
    bystander_ = Connect();
  }
  std::unique_ptr<RawClient> Connect() const {
    auto client = std::make_unique<RawClient>(port());
    EXPECT_FALSE(client->Hello().has_error());
    return client;
  }
  // Opens idle watches until the node rejects one or closes the connection. Returns their number.
  std::size_t FillWithWatches(RawClient& client, std::size_t most = 10'000) const {
    wire::WatchRequest watch;
    watch.mutable_header()->set_deadline_ms(60'000);
    watch.mutable_from()->set_index(bystander_->Put("now", "").mod_index());
    watch.set_first("w" + std::string(4'000, 'x'));
    watch.set_last(watch.first() + 'y');
    for (std::size_t held = 0; held < most; ++held) {
      client.Send(wire::FrameType::kWatch, 1'000'000 + held, watch);
      client.Send(wire::FrameType::kPing, 1, wire::RequestHeader());
      const auto answer = client.Receive();
      if (answer && answer->type == wire::FrameType::kPing) continue;
      if (answer) {
        EXPECT_EQ(answer->Header<wire::ReplyHeader>().error().code(), wire::OVERLOADED);
        client.Receive();
      }
      return held;
    }
    return most;
  }
  // The node takes memory back in the background.
  bool EventuallyAccepts(std::size_t value_bytes) const {
    for (int i = 0; i < 200; ++i) {
      if (!bystander_->Put("large", std::string(value_bytes, 'v')).has_error()) return true;
      std::this_thread::sleep_for(milliseconds(50));
    }
    return false;
  }

  std::unique_ptr<RawClient> bystander_;
};

TEST_F(ServerMemory, IdleWatchesStopOnlyTheirOwnConnection) {
  const auto hog = Connect();
  wire::Command command;
  command.mutable_open_session()->set_ttl_us(wire::kMaxSessionTtlUs);
  const auto write = [&] {
    return hog->Call(wire::FrameType::kWrite, wire::RequestHeader(), command.SerializeAsString());
  };
  const std::uint64_t session = write().mod_index();
  const std::size_t held = FillWithWatches(*hog);
  EXPECT_TRUE(held > 100 && held < 1'000) << held;
  EXPECT_FALSE(bystander_->Put("large", std::string(wire::kMaxValueBytes, 'v')).has_error());

  // A large frame or reply is rejected, and the connection stays usable.
  EXPECT_EQ(hog->Put("own", std::string(wire::kMaxValueBytes, 'v')).error().code(),
            wire::OVERLOADED);
  wire::GetRequest get;
  get.mutable_freshness();  // eventual
  get.mutable_header()->set_deadline_ms(kShortDeadlineMs);
  EXPECT_EQ(hog->Call(wire::FrameType::kGet, get, "large").error().code(), wire::OVERLOADED);
  command.mutable_keep_session()->set_id(session);
  EXPECT_FALSE(write().has_error());
  EXPECT_FALSE(bystander_->Get("own").found());
}

TEST_F(ServerMemory, AScanKeepsItsCursorWhenAPageIsRejected) {
  for (const char* key : {"a", "b"})
    ASSERT_FALSE(bystander_->Put(key, std::string(wire::kMaxValueBytes, 'v')).has_error());
  const auto hog = Connect();
  wire::ScanRequest scan;
  scan.set_max_items(1);
  std::string body;
  ASSERT_FALSE(hog->Call(wire::FrameType::kScan, scan, {}, &body).has_error());
  wire::ScanPage page;
  ASSERT_TRUE(page.ParseFromString(body));
  scan.set_cursor(page.cursor());
  // This leaves room for a request, but not for its reply.
  ASSERT_EQ(FillWithWatches(*hog, 490), 490U);
  scan.mutable_header()->set_deadline_ms(kShortDeadlineMs);
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_EQ(hog->Call(wire::FrameType::kScan, scan, {}).error().code(), wire::OVERLOADED);
  }
}

// Its watches leave `hog_` room for requests and small replies, but not for the key "large".
class ServerMemoryWaits : public ServerMemory {
 protected:
  static constexpr std::uint64_t kWaiter = 777;

  void Fill(bool as_gateway = false) {
    ASSERT_FALSE(bystander_->Put("large", std::string(wire::kMaxValueBytes, 'v')).has_error());
    hog_ = std::make_unique<RawClient>(port());
    wire::HelloRequest hello;
    hello.set_protocol(wire::kProtocolVersion);
    hello.set_gateway(as_gateway);
    hog_->Send(wire::FrameType::kHello, 0, hello);
    ASSERT_TRUE(hog_->Receive());
    ASSERT_EQ(FillWithWatches(*hog_, 490), 490U);
  }
  // Returns the body of the reply to kWaiter.
  std::string EndWatches() const {
    EXPECT_FALSE(bystander_->Put("w" + std::string(4'000, 'x'), "").has_error());
    while (const auto answer = hog_->Receive()) {
      if (answer->request_id == kWaiter) return answer->body;
    }
    return {};
  }
  static std::string Take(const std::string& key) {
    wire::Command command;
    command.mutable_transaction()->add_then()->set_get(key);
    command.mutable_transaction()->add_then()->mutable_delete_()->set_key(key);
    return command.SerializeAsString();
  }

  std::unique_ptr<RawClient> hog_;
};

TEST_F(ServerMemoryWaits, AReadWaitsAndIsRepeated) {
  Fill();
  wire::GetRequest eventual;
  eventual.mutable_freshness();
  hog_->Send(wire::FrameType::kGet, kWaiter, eventual, "large");
  EXPECT_TRUE(hog_->Get("now").found());
  ASSERT_FALSE(bystander_->Put("large", "newer").has_error());
  EXPECT_EQ(EndWatches(), "newer");
}

TEST_F(ServerMemoryWaits, AWriteWaitsBeforeItExecutes) {
  Fill();
  ASSERT_FALSE(bystander_->Put("job", std::string(900'000, 'j')).has_error());
  wire::RequestHeader hurried;
  hurried.set_deadline_ms(2 * kShortDeadlineMs);
  EXPECT_EQ(hog_->Call(wire::FrameType::kWrite, hurried, Take("job")).error().code(),
            wire::OVERLOADED);
  hog_->Send(wire::FrameType::kWrite, kWaiter, wire::RequestHeader(), Take("job"));
  EXPECT_FALSE(
      bystander_->Call(wire::FrameType::kWrite, wire::RequestHeader(), Take("now")).has_error());
  EXPECT_TRUE(bystander_->Get("job").found());
  EXPECT_GT(EndWatches().size(), 900'000U);
  EXPECT_FALSE(bystander_->Get("job").found());
}

TEST_F(ServerMemoryWaits, AGatewayAboveItsShareGetsEveryReply) {
  Fill(/*as_gateway=*/true);
  constexpr int kGets = 20;
  wire::GetRequest get;
  get.mutable_freshness()->set_max_age_us(0);
  for (int i = 0; i < kGets; ++i) hog_->Send(wire::FrameType::kGet, kWaiter + i, get, "large");
  for (int i = 0; i < kGets; ++i) {
    const auto answer = hog_->Receive();
    ASSERT_TRUE(answer);
    EXPECT_EQ(answer->body.size(), wire::kMaxValueBytes);
  }
}

TEST_F(ServerMemory, ManyHoldersOfWatchesAreEvictedLargestFirst) {
  std::vector<std::unique_ptr<RawClient>> hogs(4);
  for (auto& hog : hogs) {
    hog = Connect();
    FillWithWatches(*hog);
  }
  EXPECT_TRUE(hogs.front()->ClosedWithin(seconds(10)));
  EXPECT_TRUE(EventuallyAccepts(256 << 10));
}

TEST_F(ServerMemory, TheWatchesOfAClosedConnectionAreFreed) {
  const std::size_t first = FillWithWatches(*Connect());
  std::size_t later = 0;
  for (int i = 0; i < 10 && later < first * 9 / 10; ++i) {
    std::this_thread::sleep_for(milliseconds(1'200));
    later = FillWithWatches(*Connect());
  }
  EXPECT_GE(later, first * 9 / 10);
}

TEST(RequestMemory, AShortRequestQueuesBehindTheRepliesOfItsUser) {
  struct IdleClient : Client {
    void Close(const wire::Error& /*why*/) override {}
  };
  const auto pool = std::make_shared<memory::Pool>(64 << 20);
  const auto connect = [&pool] {
    auto account = std::make_shared<memory::Account>(pool, memory::Port::kNative);
    account->SetUser("app");
    return account;
  };
  Request request;
  request.client = std::make_shared<IdleClient>();
  request.client->memory = connect();
  memory::Charge replies(connect(), 40 << 20);
  const memory::Charge forwarded(connect(), 10 << 20);
  forwarded.account()->MarkAsGateway();
  ASSERT_FALSE(AskForRoom(*request.client, RequestBytes(request)));
  EXPECT_TRUE(MayExceedUserShare(request));

  Request large = request;
  large.bytes = 4 << 10;
  EXPECT_FALSE(MayExceedUserShare(large));
  Request watch = request;
  watch.type = wire::FrameType::kWatch;
  EXPECT_FALSE(MayExceedUserShare(watch));
  {
    const ScopedCount pipelined(request.client->in_flight_requests, 4);
    EXPECT_FALSE(MayExceedUserShare(request));
  }
  replies.Resize(48 << 20);
  EXPECT_FALSE(MayExceedUserShare(request));
}

}  // namespace quorate::server::server_memory_test
