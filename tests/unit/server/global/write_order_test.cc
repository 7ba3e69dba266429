// Only a client that declares itself a gateway has its writes reordered.
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::write_order_test {

class Gateway : public SingleServerTest {
 protected:
  // Deletes the key "last" after a comparison that reads more than any first allowance permits.
  static wire::Command ExpensiveDelete() {
    wire::Command command;
    for (int i = 0; i < 20; ++i) {
      wire::Compare& compare = *command.mutable_transaction()->add_compare();
      compare.set_key("large");
      compare.set_value("other");
    }
    command.mutable_transaction()->add_otherwise()->mutable_delete_()->set_key("last");
    return command;
  }

  void StartWithLargeValue() {
    Start(ScaleDefaultDeadline);
    RawClient client(port());
    client.Hello();
    ASSERT_FALSE(client.Put("large", std::string(1'000'000, 'v')).has_error());
  }

  // Pipelines expensive deletes, and then a put.
  bool PutOvertakesDeletes(const std::string& name, bool gateway) {
    constexpr std::uint64_t kDeletes = 10;
    RawClient client(port());
    wire::HelloRequest hello;
    hello.set_protocol(wire::kProtocolVersion);
    hello.set_client(name);
    hello.set_gateway(gateway);
    client.Send(wire::FrameType::kHello, 0, hello);
    EXPECT_TRUE(client.Receive());

    std::string frames;
    wire::Command command = ExpensiveDelete();
    wire::RequestHeader header;
    header.set_deadline_ms(60'000);  // a put that has timed out would seem to have overtaken
    for (std::uint64_t id = 1; id <= kDeletes + 1; ++id) {
      if (id > kDeletes) command.mutable_put()->set_key("last");
      wire::AppendFrame(frames, wire::FrameType::kWrite, 0, id, header,
                        command.SerializeAsString());
    }
    client.SendBytes(frames);
    for (std::uint64_t id = 1; id <= kDeletes + 1; ++id) {
      const auto reply = client.Receive();
      EXPECT_TRUE(reply && !reply->Header<wire::ReplyHeader>().has_error()) << id;
    }
    return !client.Get("last").found();
  }

  // Pipelines the expensive deletes of one caller, and then `last` for `caller`. Returns how many
  // replies precede its reply.
  std::uint64_t RepliesBeforeLastDelete(std::uint64_t caller, const wire::Command& last) {
    RawClient client(port());
    wire::HelloRequest hello;
    hello.set_protocol(wire::kProtocolVersion);
    hello.set_gateway(true);
    client.Send(wire::FrameType::kHello, 0, hello);
    EXPECT_TRUE(client.Receive());

    std::string frames;
    const wire::Command command = ExpensiveDelete();
    wire::RequestHeader header;
    for (std::uint64_t id = 1; id <= kQueued + 1; ++id) {
      header.set_caller(id > kQueued ? caller : 1);
      wire::AppendFrame(frames, wire::FrameType::kWrite, 0, id, header,
                        (id > kQueued ? last : command).SerializeAsString());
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
  StartWithLargeValue();
  EXPECT_FALSE(PutOvertakesDeletes("etcd migration", false));
  EXPECT_FALSE(PutOvertakesDeletes("http", false));
  EXPECT_TRUE(PutOvertakesDeletes("proxy", true));
}

TEST_F(Gateway, ItsCallersTakeTurns) {
  StartWithLargeValue();
  wire::Command cheap;
  cheap.mutable_delete_()->set_key("last");
  EXPECT_EQ(RepliesBeforeLastDelete(1, ExpensiveDelete()), kQueued);
  EXPECT_LE(RepliesBeforeLastDelete(2, cheap), 2);
  // Each deferred attempt takes a turn too.
  constexpr std::uint64_t kMaxDeferrals = 4;
  EXPECT_LE(RepliesBeforeLastDelete(2, ExpensiveDelete()), 2 + kMaxDeferrals);
}

}  // namespace quorate::server::write_order_test
