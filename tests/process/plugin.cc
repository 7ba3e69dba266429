#include "tests/process/plugin.h"

#include <netdb.h>

#include <cstdlib>
#include <future>
#include <utility>

namespace quorate::host {
namespace {

void (*lookup_wait)() = [] {};
std::unique_ptr<Client> static_client;

Client& ConnectStatic(const Options& options) {
  static_client = std::make_unique<Client>(options);
  return *static_client;
}

void DestroyInHandler(std::unique_ptr<Client> client, void (*wait)()) {
  std::promise<std::unique_ptr<Client>> after_call;
  client->AsyncGet("key", [owner = after_call.get_future(), wait](const Result<GetReply>&) mutable {
    owner.get().reset();
    wait();
  });
  after_call.set_value(std::move(client));
}

// This runs inside dlopen(), which holds the dynamic loader's lock.
[[gnu::constructor]] void CallWhileLoading() {
  const char* const endpoint = std::getenv("ENDPOINT_WHILE_LOADING");
  if (endpoint == nullptr) return;
  const auto got = Client({.endpoints = {endpoint}, .timeout = std::chrono::seconds(60)}).Get("k");
  if (got || got.error().code != ErrorCode::kCannotConnect) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming): for --wrap
extern "C" int __wrap_getaddrinfo(const char*, const char*, const addrinfo*, addrinfo**) {
  lookup_wait();
  return EAI_NONAME;
}

extern "C" constinit const Plugin kPlugin = {
    .delay_lookups = [](void (*wait)()) { lookup_wait = wait; },
    .connect = [](const Options& options) { return std::make_unique<Client>(options); },
    .connect_on = [](boost::asio::io_context& loop,
                     const Options& options) { return std::make_unique<Client>(loop, options); },
    .connect_member =
        [](const MemberOptions& options) { return std::make_unique<MemberClient>(options); },
    .connect_static = ConnectStatic,
    .get = [](Client& client) { return client.Get("key"); },
    .start_get = [](Client& client) { client.AsyncGet("key", [](const Result<GetReply>&) {}); },
    .stop_and_wait = [](Client& client) { client.StopAndWait(); },
    .destroy = [](std::unique_ptr<Client> client) { client.reset(); },
    .destroy_member = [](std::unique_ptr<MemberClient> client) { client.reset(); },
    .destroy_in_handler = DestroyInHandler};

}  // namespace quorate::host
