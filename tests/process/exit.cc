// Each kind of client ownership, with each way to end a program.
#include <openssl/ssl.h>

#include <cstdlib>
#include <memory>
#include <thread>

#include "tests/process/host.h"

namespace quorate::host {
namespace {

std::unique_ptr<Client> global_client;
Lock global_lock;

void UseOpenSsl() {
  SSL_CTX_free(SSL_CTX_new(TLS_method()));
}

// This precedes the library's initialization, as the constructor of a shared library does.
[[gnu::constructor(101)]] void BeforeLibrary() {
  // The pause gives the client's thread time to use whatever the other exit handlers have freed.
  std::atexit([] { std::this_thread::sleep_for(20ms); });
  if (std::getenv("OPENSSL_BEFORE_LIBRARY") != nullptr) UseOpenSsl();
}

Client& GlobalClient() {
  global_client = std::make_unique<Client>(Settings());
  return *global_client;
}

Client& StaticClient() {
  static Client client(Settings());
  return client;
}

Client& LeakedClient() {
  static auto* const client = new Client(Settings());
  return *client;
}

void KeepReading(Client& client) {
  client.AsyncGet("key", [&client](const Result<GetReply>& got) {
    if (got) KeepReading(client);
  });
}

void ReturnWhileBusy(Client& client) {
  KeepReading(client);
  Expect(client.Get("key").has_value(), "a read");
}

void ExitInThread(Client& client) {
  KeepReading(client);
  std::thread([] { std::exit(0); }).join();
}

void ExitInCallback(Client& client) {
  client.AsyncGet("key", [](const Result<GetReply>& got) { std::exit(got ? 0 : 1); });
  std::this_thread::sleep_for(1h);
}

// A second run fails unless the first has released the lock.
void HoldGlobalLock() {
  UseOpenSsl();
  global_lock = GlobalClient().AcquireLock("global", {.wait = 30s, .ttl = 1h}).value();
}

}  // namespace

Scenarios ExitScenarios() {
  const std::map<std::string, Client& (*)()> owners = {
      {"exit/global", GlobalClient}, {"exit/static", StaticClient}, {"exit/leaked", LeakedClient}};
  const std::map<std::string, void (*)(Client&)> endings = {{"/connecting", KeepReading},
                                                            {"/busy", ReturnWhileBusy},
                                                            {"/thread", ExitInThread},
                                                            {"/callback", ExitInCallback}};
  Scenarios scenarios = {{"exit/release", HoldGlobalLock}};
  for (const auto& owner : owners) {
    for (const auto& ending : endings) {
      scenarios[owner.first + ending.first] = [make = owner.second, end = ending.second] {
        UseOpenSsl();
        end(make());
      };
    }
  }
  return scenarios;
}

}  // namespace quorate::host
