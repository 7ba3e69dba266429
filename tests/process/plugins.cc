// A plugin with its own copy of the library: unloading it, and sharing clients with it.
#include <dlfcn.h>
#include <pthread.h>

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <memory>
#include <semaphore>
#include <utility>

#include "quorate/testing.h"
#include "tests/process/host.h"
#include "tests/process/plugin.h"

namespace quorate::host {
namespace {

constexpr const char* kSlowName = "slow.invalid:7001";

class LoadedPlugin {
 public:
  LoadedPlugin() { Expect(handle_ != nullptr, "the plugin loads"); }

  const Plugin* operator->() const {
    return static_cast<const Plugin*>(::dlsym(handle_, "kPlugin"));
  }
  void Unload() const { Expect(::dlclose(handle_) == 0, "dlclose() succeeds"); }
  bool IsMapped() const { return ::dlopen(path_, RTLD_NOW | RTLD_NOLOAD) != nullptr; }

 private:
  const char* path_ = std::getenv("PLUGIN");
  void* handle_ = ::dlopen(path_, RTLD_NOW);
};

std::counting_semaphore<> thread_held{0};
std::counting_semaphore<> thread_released{0};
std::counting_semaphore<> thread_ended{0};

// Holds a thread of the plugin until UnloadUnderThread(). A thread_local object would report its
// end too, but takes the loader's lock.
void HoldThread() {
  pthread_key_t at_end{};
  ::pthread_key_create(&at_end, [](void*) { thread_ended.release(); });
  ::pthread_setspecific(at_end, &thread_ended);
  thread_held.release();
  thread_released.acquire();
}

// The held thread outlives the client, and returns into the plugin's code after dlclose().
void UnloadUnderThread(
    const LoadedPlugin& plugin, const std::function<void()>& destroy_client = [] {}) {
  thread_held.acquire();
  destroy_client();
  plugin.Unload();
  thread_released.release();
  thread_ended.acquire();
}

Options WithSlowEndpoint() {
  Options options = Settings();
  options.endpoints.front() += std::string(",") + kSlowName;
  return options;
}

void ExpectRead(const Result<GetReply>& got) {
  Expect(got.has_value(), "a read gives " + Outcome(got));
}

void UnloadWithoutLookup() {
  const LoadedPlugin plugin;
  ExpectRead(plugin->get(plugin->connect_static(Settings())));
  plugin.Unload();
  Expect(!plugin.IsMapped(), "a plugin that leaves nothing running is unmapped");
  InChild([] {});  // Its fork handlers are gone too.
}

void UnloadDuringLookup() {
  const LoadedPlugin plugin;
  plugin->delay_lookups(HoldThread);
  auto client = plugin->connect(WithSlowEndpoint());
  ExpectRead(plugin->get(*client));
  UnloadUnderThread(plugin, [&] { plugin->destroy(std::move(client)); });
}

void UnloadWithStaticClient() {
  const LoadedPlugin plugin;
  plugin->delay_lookups(HoldThread);
  ExpectRead(plugin->get(plugin->connect_static(WithSlowEndpoint())));
  UnloadUnderThread(plugin);
}

// The endpoint is numeric. The client learns the other members' names, and needs them to fail over.
void UnloadDuringLookupOfMember() {
  testing::Cluster cluster({.nodes = 3});
  const LoadedPlugin plugin;
  plugin->delay_lookups(HoldThread);
  MemberOptions options(cluster.client_options());
  options.endpoints = {cluster.endpoint(1)};
  options.member_address = [](std::uint64_t) { return std::string(kSlowName); };
  auto client = plugin->connect_member(options);
  ExpectRead(plugin->get(*client));
  cluster.Kill(1);
  plugin->start_get(*client);
  UnloadUnderThread(plugin, [&] { plugin->destroy_member(std::move(client)); });
}

void UnloadDuringLastHandler() {
  const LoadedPlugin plugin;
  plugin->destroy_in_handler(plugin->connect(Settings()), HoldThread);
  UnloadUnderThread(plugin);
}

void UnloadBeforeLoopEnds() {
  boost::asio::io_context loop;
  const LoadedPlugin plugin;
  plugin->destroy(plugin->connect_on(loop, Settings()));
  plugin.Unload();
  loop.run();
}

void UnloadAfterBorrowingClient() {
  Client client(Settings());
  const LoadedPlugin plugin;
  ExpectRead(plugin->get(client));
  plugin.Unload();
  ExpectRead(client.Get("key"));
}

// The plugin's copy must not wait for the host's callback that called it.
void StopInCallbackOfOtherCopy() {
  const LoadedPlugin plugin;
  std::binary_semaphore stopped{0};
  std::unique_ptr<Client> client;
  Options options = Settings();
  options.observer.on_call = [&](const CallEvent&) {
    plugin->stop_and_wait(*client);
    stopped.release();
  };
  client = std::make_unique<Client>(options);
  client->AsyncGet("key", [](const Result<GetReply>&) {});
  stopped.acquire();
  client->StopAndWait();
}

void CallWhileLoading() {
  ::setenv("ENDPOINT_WHILE_LOADING", kSlowName, 1);
  LoadedPlugin().Unload();
}

// Checks clients of both copies through both copies, in a child and in a grandchild.
void UseBothCopiesInChild(const LoadedPlugin& plugin, Client& inherited, int depth = 2) {
  InChild([&] {
    for (const std::string& outcome :
         {Outcome(inherited.Get("key")), Outcome(plugin->get(inherited))}) {
      Expect(outcome.contains("fork()"), outcome + " names fork()");
    }
    const auto hosts = std::make_unique<Client>(Settings());
    const auto plugins = plugin->connect(Settings());
    for (Client* client : {hosts.get(), plugins.get()}) {
      ExpectRead(client->Get("key"));
      ExpectRead(plugin->get(*client));
      if (depth > 1) UseBothCopiesInChild(plugin, *client, depth - 1);
    }
  });
}

void ForkAfterHostsCopy() {
  const LoadedPlugin plugin;
  Client client(Settings());
  ExpectRead(client.Get("key"));
  UseBothCopiesInChild(plugin, client);
}

void ForkAfterPluginsCopy() {
  const LoadedPlugin plugin;
  const auto client = plugin->connect(Settings());
  ExpectRead(plugin->get(*client));
  UseBothCopiesInChild(plugin, *client);
}

void LoadAfterFork() {
  Client client(Settings());
  ExpectRead(client.Get("key"));
  InChild([&] { UseBothCopiesInChild(LoadedPlugin(), client, 1); });
}

}  // namespace

Scenarios PluginScenarios() {
  return {{"plugins/unload/idle", UnloadWithoutLookup},
          {"plugins/unload/lookup", UnloadDuringLookup},
          {"plugins/unload/static", UnloadWithStaticClient},
          {"plugins/unload/member", UnloadDuringLookupOfMember},
          {"plugins/unload/handler", UnloadDuringLastHandler},
          {"plugins/sharing/loop", UnloadBeforeLoopEnds},
          {"plugins/sharing/client", UnloadAfterBorrowingClient},
          {"plugins/sharing/stop", StopInCallbackOfOtherCopy},
          {"plugins/unload/loading", CallWhileLoading},
          {"plugins/sharing/fork/host", ForkAfterHostsCopy},
          {"plugins/sharing/fork/plugin", ForkAfterPluginsCopy},
          {"plugins/sharing/fork/before_load", LoadAfterFork}};
}

}  // namespace quorate::host
