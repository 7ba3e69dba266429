// Only a client that declares itself a gateway has its writes reordered.
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::write_order_test {

class Gateway : public SingleServerTest {
 protected:
  // Pipelines more range deletes than the scheduler starts at once, and then a put.
  bool PutOvertakesDeletes(const std::string& name, bool gateway) {
    constexpr std::uint64_t kDeletes = 100;
    RawClient client(port());
    wire::HelloRequest hello;
    hello.set_protocol(wire::kProtocolVersion);
    hello.set_client(name);
    hello.set_gateway(gateway);
    client.Send(wire::FrameType::kHello, 0, hello);
    EXPECT_TRUE(client.Receive());

    std::string frames;
    wire::Command command;
    command.mutable_delete_range()->set_max_keys(1'000);
    for (std::uint64_t id = 1; id <= kDeletes + 1; ++id) {
      if (id > kDeletes) command.mutable_put()->set_key("last");
      wire::AppendFrame(frames, wire::FrameType::kWrite, 0, id, wire::RequestHeader(),
                        command.SerializeAsString());
    }
    client.SendBytes(frames);
    for (std::uint64_t id = 1; id <= kDeletes + 1; ++id) EXPECT_TRUE(client.Receive());
    return !client.Get("last").found();
  }

  // Pipelines the range deletes of one caller, and then one of `caller`. Returns how many replies
  // precede its reply.
  std::uint64_t RepliesBeforeLastDelete(std::uint64_t caller) {
    RawClient client(port());
    wire::HelloRequest hello;
    hello.set_protocol(wire::kProtocolVersion);
    hello.set_gateway(true);
    client.Send(wire::FrameType::kHello, 0, hello);
    EXPECT_TRUE(client.Receive());

    std::string frames;
    wire::Command command;
    command.mutable_range_transaction()->add_then()->mutable_delete_()->mutable_range()->set_last(
        "");
    wire::RequestHeader header;
    for (std::uint64_t id = 1; id <= kQueued + 1; ++id) {
      header.set_caller(id > kQueued ? caller : 1);
      wire::AppendFrame(frames, wire::FrameType::kWrite, 0, id, header,
                        command.SerializeAsString());
    }
    client.SendBytes(frames);
    std::uint64_t before = 0;
    for (auto reply = client.Receive(); reply && reply->request_id <= kQueued;
         reply = client.Receive()) {
      ++before;
    }
    return before;
  }

  static constexpr std::uint64_t kQueued = 20;
};

TEST_F(Gateway, IsDeclaredInTheHandshakeAndNotByTheName) {
  Start();
  EXPECT_FALSE(PutOvertakesDeletes("etcd migration", false));
  EXPECT_FALSE(PutOvertakesDeletes("http", false));
  EXPECT_TRUE(PutOvertakesDeletes("proxy", true));
}

TEST_F(Gateway, ItsCallersTakeTurns) {
  Start();
  EXPECT_EQ(RepliesBeforeLastDelete(1), kQueued);
  EXPECT_LE(RepliesBeforeLastDelete(2), 2);
}

}  // namespace quorate::server::write_order_test
