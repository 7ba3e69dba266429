// Calls whose form the seed chooses. All forms of a call have the same effect and the same reply,
// so the checkers need not tell them apart.
#pragma once

#include <utility>
// Boost 1.74's awaitable.hpp needs std::exchange and does not include it.
#include <boost/asio/awaitable.hpp>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/workload/forms/variety.h"
#include "jepsen/workload/http/calls.h"
#include "quorate/client.h"

namespace quorate::workload {

// A write is sent alone, or in either branch of a plain, range or nested transaction.
class CallForms {
 public:
  template <typename Reply>
  using Call = boost::asio::awaitable<Result<Reply>>;

  // With `http`, the calls use that port instead of the client.
  CallForms(Client& client, Variety& variety, std::optional<http::Calls> http = {})
      : client_(client), variety_(variety), http_(std::move(http)) {}

  bool uses_http() const { return http_.has_value(); }

  // As a get, a multi-get or a scan. The reply has the value, its revision and the certificate.
  Call<GetReply> Get(std::string key, ReadOptions options);
  Call<MultiGetReply> MultiGet(std::vector<std::string> keys, ReadOptions options);
  // A put, a delete, an increment or an append.
  Call<WriteReply> Apply(Change change, WriteOptions options);
  // The same, but never in a transaction.
  Call<WriteReply> ApplyAlone(Change change, WriteOptions options);
  Call<WriteReply> CompareAndSet(std::string key, Expectation expect, std::string value,
                                 WriteOptions options);
  // The transaction has at most one comparison, and at least one change in `then`.
  Call<TransactionReply> Execute(Transaction transaction, WriteOptions options);

 private:
  Call<WriteReply> CompareAndSetAlone(std::string key, Expectation expect, std::string value,
                                      WriteOptions options);
  Call<TransactionReply> ExecuteRewritten(Transaction transaction, WriteOptions options);

  Client& client_;
  Variety& variety_;
  std::optional<http::Calls> http_;
};

}  // namespace quorate::workload
