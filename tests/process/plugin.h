// What the plugins of client-host export. Each function runs in the plugin's copy of the library.
#pragma once

#include <functional>
#include <memory>

#include "client/member_client.h"
#include "quorate/client.h"

namespace quorate::host {

struct Plugin {
  // Every name lookup calls `wait`, and then fails without asking a name server.
  void (*delay_lookups)(void (*wait)());
  std::unique_ptr<Client> (*connect)(const Options& options);
  std::unique_ptr<Client> (*connect_on)(boost::asio::io_context& loop, const Options& options);
  std::unique_ptr<MemberClient> (*connect_member)(const MemberOptions& options);
  // The plugin keeps this client in a static object.
  Client& (*connect_static)(const Options& options);
  Result<GetReply> (*get)(Client& client);
  void (*start_get)(Client& client);
  void (*stop_and_wait)(Client& client);
  void (*destroy)(std::unique_ptr<Client> client);
  void (*destroy_member)(std::unique_ptr<MemberClient> client);
  // A completion handler destroys the client, and then calls `wait`.
  void (*destroy_in_handler)(std::unique_ptr<Client> client, void (*wait)());
};

}  // namespace quorate::host
