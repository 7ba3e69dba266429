// Only a client that declares itself a gateway has its writes reordered.
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::write_order_test {

class Gateway : public SingleServerTest {
 protected:
  // Pipelines more range deletes than the scheduler starts at once, and then a put.
  bool PutOvertakesDeletes(const std::string& name, bool gateway) {
    constexpr std::uint64_t kDeletes = 40;
    RawClient client(port());
    wire::HelloRequest hello;
    hello.set_protocol(wire::kProtocolVersion);
    hello.set_client(name);
    hello.set_gateway(gateway);
    client.Send(wire::FrameType::kHello, 0, hello);
    EXPECT_TRUE(client.Receive());

    std::string frames;
    wire::Command command;
    command.mutable_delete_range()->set_max_keys(100);
    for (std::uint64_t id = 1; id <= kDeletes + 1; ++id) {
      if (id > kDeletes) command.mutable_put()->set_key("last");
      wire::AppendFrame(frames, wire::FrameType::kWrite, 0, id, wire::RequestHeader(),
                        command.SerializeAsString());
    }
    client.SendBytes(frames);
    for (std::uint64_t id = 1; id <= kDeletes + 1; ++id) EXPECT_TRUE(client.Receive());
    return !client.Get("last").found();
  }
};

TEST_F(Gateway, IsDeclaredInTheHandshakeAndNotByTheName) {
  Start();
  EXPECT_FALSE(PutOvertakesDeletes("etcd migration", false));
  EXPECT_FALSE(PutOvertakesDeletes("http", false));
  EXPECT_TRUE(PutOvertakesDeletes("proxy", true));
}

}  // namespace quorate::server::write_order_test
