// HTTP requests and replies, independent of the server that reads and writes them.
#pragma once

#include <boost/asio/ip/address.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/gateway/message/connection_usage.h"
#include "src/gateway/message/waits.h"
#include "src/memory/account.h"

namespace quorate {

std::string ToLowerCase(std::string_view text);

// The views are valid until the request is answered.
struct HttpRequest {
  std::string_view method;
  std::string_view target;  // path and query, as they came
  std::string_view body;
  std::vector<std::pair<std::string_view, std::string_view>> headers;
  boost::asio::ip::address remote_address;
  // The user in the client certificate (storage/state/access/access_control.h). Empty without a
  // certificate.
  std::string user;
  bool secure = false;                         // arrived over TLS
  std::shared_ptr<memory::Account> account{};  // the memory of the request's connection
  std::shared_ptr<ConnectionUsage> usage{};
  // Locking this keeps the request valid even if its connection closes. Only for the server's
  // thread.
  std::weak_ptr<const void> owner{};
  // The handler may set this before it returns. The server calls it, on its own thread, if the
  // client leaves before the reply has begun. After that, it releases the reply's chunk source.
  // Unless the request is long-running, it stays valid and must still be answered.
  mutable std::function<void()> on_abandoned{};
  mutable Waits waits{};

  // Charges the connection to this user. The name is as in memory::Account::SetUser().
  void ChargeTo(std::string_view name) const;
  Sender sender() const { return {account, usage}; }
  // Tells the open connections apart, for WriteOptions::caller.
  std::uint64_t caller() const { return reinterpret_cast<std::uintptr_t>(account.get()); }
  std::string_view path() const { return target.substr(0, target.find('?')); }
  // Header names are case-insensitive. Returns the first match, or an empty view if there is none.
  std::string_view Header(std::string_view name) const;
  std::size_t HeaderCount(std::string_view name) const;
};

// One chunk of a streamed body, whose length is not known in advance.
struct HttpChunk {
  // kAbort ends the reply so that the client sees it as incomplete.
  enum class Then { kMore, kEnd, kAbort };
  std::string bytes{};
  Then then = Then::kMore;
  std::shared_ptr<const std::string> shared{};  // if set, it is sent before `bytes`
  memory::Charge reserved{};                    // for `bytes`, as in memory::Payload
};
using HttpChunkSource = std::function<void(std::function<void(HttpChunk)>)>;

struct HttpReply {
  unsigned status = 200;
  std::string_view content_type = "text/plain; charset=utf-8";  // must be a literal
  std::string body{};
  std::vector<std::pair<std::string_view, std::string>> headers{};  // names must be literals
  HttpChunkSource next_chunk{};  // if set, called after each chunk has been sent
  memory::Charge reserved{};     // for `body`, as in memory::Payload
};

using HttpReplyCallback = std::function<void(HttpReply)>;  // call once, from any thread

}  // namespace quorate
