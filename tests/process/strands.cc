// Completion handlers with executors of their own, on a loop with two threads.
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/io_context_strand.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/use_future.hpp>
#include <future>
#include <thread>

#include "tests/process/host.h"

namespace quorate::host {
namespace {

template <typename Executor>
void RunInHandler(Client& client, const Executor& executor, const std::function<void()>& body) {
  std::packaged_task<void()> task(body);
  const std::future<void> done = task.get_future();
  auto handler = [run = std::move(task)](const Result<GetReply>& /*got*/) mutable { run(); };
  client.AsyncGet("key", boost::asio::bind_executor(executor, std::move(handler)));
  done.wait();
}

void CheckExecutors(boost::asio::io_context& loop) {
  using Any = boost::asio::any_io_executor;
  using boost::asio::make_strand;
  Client client(loop, Settings());
  const auto outside = [&] {
    Expect(
        client.AsyncGet("key", boost::asio::use_future).wait_for(1min) == std::future_status::ready,
        "the client works while a handler runs on the program's strand");
  };
  RunInHandler(client, make_strand(loop), outside);
  RunInHandler(client, boost::asio::io_context::strand(loop), outside);
  RunInHandler(client, Any(make_strand(loop)), outside);
  RunInHandler(client, Any(make_strand(Any(loop.get_executor()))), outside);

  const auto inside = [] {
    Expect(internal::CallbackScope::active(), "a handler on the plain loop runs directly");
  };
  RunInHandler(client, loop.get_executor(), inside);
  RunInHandler(client, Any(loop.get_executor()), inside);
  RunInHandler(client, internal::TrackWork(Any(loop.get_executor())), inside);
}

void HandlersOnStrands() {
  boost::asio::io_context loop;
  auto busy = boost::asio::make_work_guard(loop);
  const std::jthread first([&] { loop.run(); });
  const std::jthread second([&] { loop.run(); });
  CheckExecutors(loop);
  busy.reset();
}

}  // namespace

Scenarios StrandScenarios() {
  return {{"strands/handlers", HandlersOnStrands}};
}

}  // namespace quorate::host
