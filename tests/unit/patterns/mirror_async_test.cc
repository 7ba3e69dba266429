// Client::AsyncWait() and Client::AsyncWaitFor().
#include <utility>
// Boost 1.74's awaitable.hpp needs std::exchange and does not include it.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/fake_node.h"
#include "tests/unit/patterns/busy_client.h"

namespace quorate::patterns::mirror_async_test {
namespace {

namespace asio = boost::asio;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using asio::use_future;

std::string_view CodeOf(const Result<Token>& result) {
  return result ? "OK" : ToString(result.error().code);
}

class AsyncMirrorWait : public BusyClient {
 protected:
  // Without a change in its range, such a mirror gets no page during a test.
  static Mirror MirrorOf(Client& owner) {
    return owner.Mirror(Range::Prefix("config/"), {.quiet = 1h, .max_age = 1h});
  }
  Token Unreachable() {
    Token token = client.Put("other", "").value().token;
    token.index += 100'000'000;
    return token;
  }
};

TEST_F(AsyncMirrorWait, WaitsForTheLoadAndForWritesInsideAndOutsideTheRange) {
  const Mirror mirror = MirrorOf(client);
  EXPECT_EQ(CodeOf(client.AsyncWait(mirror, kWaitForever, use_future).get()), "OK");
  std::vector<std::pair<Token, std::future<Result<Token>>>> waits;
  for (int i = 0; i < 40; ++i) {
    const Token token = client.Put(i % 2 == 0 ? "config/a" : "other", "").value().token;
    waits.emplace_back(token, client.AsyncWaitFor(mirror, token, kPatience, use_future));
  }
  for (auto& [token, wait] : waits) EXPECT_GE(wait.get().value().index, token.index);
}

TEST_F(AsyncMirrorWait, FailsAsTheBlockingWaitDoes) {
  const Mirror mirror = MirrorOf(client);
  for (const auto time : {std::chrono::milliseconds::min(), 0ms, 20ms}) {
    EXPECT_EQ(CodeOf(client.AsyncWaitFor(mirror, Unreachable(), time, use_future).get()),
              "DEADLINE");
  }
  Token foreign = Unreachable();
  ++foreign.incarnation;
  EXPECT_EQ(CodeOf(client.AsyncWaitFor(mirror, foreign, kPatience, use_future).get()), "DIVERGED");
  EXPECT_EQ(CodeOf(direct.AsyncWait(mirror, kPatience, use_future).get()), "INVALID");
}

TEST_F(AsyncMirrorWait, EndsWithTheMirrorOrItsClient) {
  const Token token = Unreachable();
  for (const bool loaded : {false, true}) {
    for (int ending = 0; ending < 4; ++ending) {
      std::optional<Client> owner(std::in_place, cluster.client_options());
      std::optional<Mirror> mirror = MirrorOf(*owner);
      ASSERT_TRUE(!loaded || mirror->Wait(kPatience));
      auto wait = owner->AsyncWaitFor(*mirror, token, kWaitForever, use_future);
      if (ending == 0) mirror->StopAndWait();
      if (ending == 1) mirror.reset();
      if (ending == 2) owner->Close();
      if (ending == 3) owner.reset();
      EXPECT_EQ(CodeOf(wait.get()), "CLOSED") << ending;
    }
  }
}

asio::awaitable<void> ReadOwnWrite(Client& client, Mirror mirror, std::string& value) {
  EXPECT_TRUE(co_await client.AsyncWait(mirror, kPatience, asio::use_awaitable));
  const auto put = co_await client.AsyncPut("config/a", "new", asio::use_awaitable);
  EXPECT_TRUE(
      co_await client.AsyncWaitFor(mirror, put.value().token, kPatience, asio::use_awaitable));
  value = mirror.Read("config/a", kWaitForever).value().value_or(Item()).value;
  client.AsyncWait(mirror, 0ms, [&value](const Result<Token>& at) { value += CodeOf(at); });
  value += " ";
  client.Close();
}

TEST_F(AsyncMirrorWait, RunsInACoroutineOnTheCallersLoop) {
  asio::io_context loop;
  Client owner(loop, cluster.client_options());
  std::string value;
  asio::co_spawn(loop, ReadOwnWrite(owner, MirrorOf(owner), value), asio::detached);
  loop.run();
  EXPECT_EQ(value, "new OK");  // The handler did not run within its call.
}

// A node that never answers, and a loop that only the test runs.
class AsyncWaitForASilentNode : public ::testing::Test {
 protected:
  const testing::FakeNode node{{}, [](testing::FakeSession&, const testing::FakeRequest&) {}};
  std::optional<asio::io_context> loop{std::in_place};
  std::optional<Client> client{std::in_place, *loop, Options{.endpoints = {node.address()}}};
  const Mirror mirror = client->Mirror(Range::All());
};

TEST_F(AsyncWaitForASilentNode, ADestroyedLoopDestroysTheHandler) {
  const auto held = std::make_shared<int>();
  client->AsyncWait(mirror, kWaitForever, [held](const Result<Token>& /*at*/) { ADD_FAILURE(); });
  loop->poll();
  client.reset();
  loop.reset();
  EXPECT_EQ(held.use_count(), 1);
}

// Boost has cancellation slots only from 1.77 on, so this test passes the slot as they do.
struct SlotAccess : Client {
  using Client::core_;
  using Client::MakeMirrorWait;
};

TEST_F(AsyncWaitForASilentNode, ASlotCancelsOnlyItsWait) {
  std::string first;
  std::string second;
  const Cancellation slot = Cancellation::Make();
  const Client& owner = *client;
  const auto keep = [](std::string& code) {
    return [&code](const Result<Token>& at) { code = CodeOf(at); };
  };
  internal::Submit<Token>(owner.*&SlotAccess::core_,
                          (owner.*&SlotAccess::MakeMirrorWait)(mirror, {}, kWaitForever),
                          keep(first), slot);
  client->AsyncWait(mirror, kWaitForever, keep(second));
  loop->poll();
  slot.Cancel();
  while (first.empty()) loop->run_one();
  EXPECT_EQ(first + second, "CANCELLED");
  client->Close();
  loop->run();
  EXPECT_EQ(second, "CLOSED");
}

}  // namespace
}  // namespace quorate::patterns::mirror_async_test
