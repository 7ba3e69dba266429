// Reads and writes through the HTTP port of one node. The seed chooses among equivalent requests.
#pragma once

#include <string>
#include <vector>

#include "jepsen/workload/forms/variety.h"
#include "jepsen/workload/http/ports.h"
#include "quorate/client.h"

namespace quorate::workload::http {

// The worker's client learns the token of each reply, so a session read at any port includes it.
// A write has no session, and a cancellation has no effect.
class Calls {
 public:
  template <typename Answer>
  using Call = boost::asio::awaitable<Result<Answer>>;

  struct Caller {
    Client& client;
    Variety& variety;
    std::chrono::milliseconds timeout;  // These two are the client's defaults.
    bool session_guarantees;
  };

  Calls(Ports& ports, Port port, Caller caller) : ports_(ports), port_(port), caller_(caller) {}

  Call<GetReply> Get(std::string key, ReadOptions options);
  Call<MultiGetReply> MultiGet(std::vector<std::string> keys, ReadOptions options);
  Call<MultiGetReply> Scan(Range range, ReadOptions options);
  // A put, a delete, an increment or an append.
  Call<WriteReply> Apply(Change change, WriteOptions options);
  // A put with a precondition. The revision 0 stands for an absent key.
  Call<WriteReply> PutIfAt(std::uint64_t revision, Change put, WriteOptions options);
  Call<TransactionReply> Execute(Transaction transaction, WriteOptions options);

 private:
  Call<Reply> Read(Request request, const ReadOptions& options);
  Call<Reply> Write(Request request, const WriteOptions& options);
  Call<Reply> Send(Request request, std::uint64_t node, std::chrono::milliseconds timeout);

  Ports& ports_;
  Port port_;
  Caller caller_;
};

}  // namespace quorate::workload::http
