// The asynchronous calls: each once with every kind of completion token.
#include <utility>
// Boost 1.74's awaitable.hpp needs std::exchange and does not include it.
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <exception>
#include <future>
#include <memory>

#include "tests/compat/client_api.h"

namespace asio = boost::asio;

namespace {

template <typename Start>
void WithFutureAndCallback(std::string_view what, Start start) {
  SUCCEEDS(what, start(asio::use_future).get());
  std::promise<bool> done;
  // NOLINTNEXTLINE(performance-unnecessary-value-param): callers may take the result by value
  start([&done, only = std::make_unique<int>(1)](auto result) {
    done.set_value(static_cast<bool>(result) && *only == 1);
  });
  CHECK(what, done.get_future().get());
}

asio::awaitable<void> Coroutine(Client& client) {
  // Named, not braces within a co_await: see docs/guides/cpp-client.md.
  const WriteOptions write;
  const ReadOptions read;
  SUCCEEDS("use_awaitable, a write",
           co_await client.AsyncPut("compat/co", "v", write, asio::use_awaitable));
  const auto got = co_await client.AsyncGet("compat/co", read, asio::use_awaitable);
  CHECK("use_awaitable, a read", got && got->value == "v");
  client.Close();
}

}  // namespace

void CheckAsync(Client& client, const std::string& endpoint, std::uint64_t node) {
  const auto& key = "compat/async";
  WithFutureAndCallback("AsyncPut", [&](auto&& t) {
    return client.AsyncPut(key, "v", {}, std::forward<decltype(t)>(t));
  });
  WithFutureAndCallback("AsyncAppend", [&](auto&& t) {
    return client.AsyncAppend(key, "w", {}, std::forward<decltype(t)>(t));
  });
  WithFutureAndCallback(
      "AsyncGet", [&](auto&& t) { return client.AsyncGet(key, {}, std::forward<decltype(t)>(t)); });
  WithFutureAndCallback("AsyncMultiGet", [&](auto&& t) {
    return client.AsyncMultiGet({key, "x"}, {}, std::forward<decltype(t)>(t));
  });
  WithFutureAndCallback("AsyncDelete", [&](auto&& t) {
    return client.AsyncDelete(key, {}, std::forward<decltype(t)>(t));
  });
  WithFutureAndCallback("AsyncIncrement", [&](auto&& t) {
    return client.AsyncIncrement(key, 1, {}, std::forward<decltype(t)>(t));
  });
  SUCCEEDS("AsyncCompareAndSet",
           client.AsyncCompareAndSet(key, WithValue{"2"}, "3", {}, asio::use_future).get());
  WithFutureAndCallback("AsyncExecute", [&](auto&& t) {
    return client.AsyncExecute(Transaction{.then = {Change::Put(key, "t")}}, {},
                               std::forward<decltype(t)>(t));
  });
  const auto page =
      client.AsyncScan(Range::Prefix("compat/s/"), {.page_items = 1}, asio::use_future).get();
  if (SUCCEEDS("AsyncScan", page))
    SUCCEEDS("AsyncScanNext", client.AsyncScanNext(page->next, {}, asio::use_future).get());
  WithFutureAndCallback("AsyncDeleteRange", [&](auto&& t) {
    return client.AsyncDeleteRange(Range::Prefix(key), 10, {}, std::forward<decltype(t)>(t));
  });
  const auto session = client.AsyncOpenSession({}, {}, asio::use_future).get();
  if (SUCCEEDS("AsyncOpenSession", session))
    SUCCEEDS("AsyncCloseSession", client.AsyncCloseSession(*session, {}, asio::use_future).get());
  WithFutureAndCallback("AsyncStatus", [&](auto&& t) {
    return client.AsyncStatus(endpoint, {}, std::forward<decltype(t)>(t));
  });
  const CallOptions there{.timeout = 30s, .node = node};
  const auto taken = client.AsyncTakeStorageSnapshot(there, asio::use_future).get();
  if (SUCCEEDS("AsyncSnapshot", taken)) {
    SUCCEEDS("AsyncReadSnapshot",
             client.AsyncReadSnapshot({.snapshot = taken->id}, there, asio::use_future).get());
  }
}

void CheckCallersLoop(const std::vector<std::string>& endpoints) {
  asio::io_context loop;
  Client client(loop, {.endpoints = endpoints, .timeout = 10s});
  bool ended = false;
  asio::co_spawn(loop, Coroutine(client),
                 [&](const std::exception_ptr& thrown) { ended = thrown == nullptr; });
  loop.run();
  CHECK("Client on the caller's loop, which ends after Close", ended);
}
