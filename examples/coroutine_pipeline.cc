// Many writes in flight on one connection, from coroutines on one thread, each executed exactly
// once.
//
//   example_coroutine_pipeline [HOST:PORT,...]
#include <utility>
// Boost 1.74's awaitable.hpp needs std::exchange and does not include it.
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <iostream>
#include <string>
#include <tuple>

#include "errors.h"
#include "options.h"
#include "quorate/client.h"

using boost::asio::awaitable;
using boost::asio::use_awaitable;

namespace {

constexpr int kWorkers = 50;
constexpr int kWritesEach = 20;
constexpr const char* kCounter = "examples/counter";

struct Progress {
  int workers = kWorkers;
  int failed = 0;
  int exit_code = 0;
};

awaitable<void> Increment(quorate::Client& client, quorate::Session session, Progress& progress) {
  const auto once = quorate::WriteOptions().Session(session);
  for (int i = 0; i < kWritesEach; ++i) {
    const auto sum = co_await client.AsyncIncrement(kCounter, 1, once, use_awaitable);
    if (!sum && ++progress.failed == 1) progress.exit_code = examples::GiveUp(sum.error());
  }
  --progress.workers;
  if (progress.workers > 0) co_return;
  const auto total = co_await client.AsyncGet(kCounter, use_awaitable);
  if (!total) progress.exit_code = examples::GiveUp(total.error());
  std::cout << kWorkers * kWritesEach << " increments, " << progress.failed << " failed, counter "
            << (total ? total->value : total.error().detail) << '\n';
  // If this fails, the session expires.
  std::ignore = co_await client.AsyncCloseSession(session, use_awaitable);
  client.Close();
}

awaitable<void> Run(quorate::Client& client, Progress& progress) {
  const auto fail = [&](const quorate::Error& error) {
    progress.exit_code = examples::GiveUp(error);
    client.Close();
  };
  const auto session = co_await client.AsyncOpenSession(use_awaitable);
  if (!session) co_return fail(session.error());
  // Of the session too: without one, a leader that dies leaves it open whether the counter is gone.
  const auto gone = co_await client.AsyncDelete(kCounter, quorate::WriteOptions().Session(*session),
                                                use_awaitable);
  if (!gone) co_return fail(gone.error());
  const auto executor = co_await boost::asio::this_coro::executor;
  for (int i = 0; i < kWorkers; ++i) {
    co_spawn(executor, Increment(client, *session, progress), boost::asio::detached);
  }
}

}  // namespace

int main(int argc, char** argv) {
  boost::asio::io_context loop;
  // Long enough for a new leader, should one die.
  quorate::Client client(
      loop, examples::OptionsFor(argc, argv).Timeout(std::chrono::seconds(10)));
  Progress progress;
  co_spawn(loop, Run(client, progress), boost::asio::detached);
  loop.run();
  return progress.exit_code;
}
