// Serves a port's reads on its own thread where it can, and through the client library otherwise.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "quorate/client.h"
#include "src/gateway/reads/node_reader.h"
#include "src/gateway/reads/prompt_confirmer.h"
#include "src/gateway/sharing/read_confirmer.h"

namespace quorate::gateway {

class UserClient;

// One for each gateway thread, and used only there. The options mean what they mean to the client
// library, and the replies have the same permissions and certificates.
class LocalReads {
 public:
  using Proof = ReadConfirmer::Proof;
  template <typename Reply>
  using Done = std::function<void(Result<Reply>)>;

  // Without `readers`, every read uses the client library.
  LocalReads(NodeReaders* readers, const std::shared_ptr<ReadConfirmer>& confirmer);

  // These two replace the calls of `client`, which belongs to `user`. Strong reads share a
  // confirmation. `done` may be called immediately.
  void AsyncGet(UserClient& user, Client& client, std::string_view key, const ReadOptions& options,
                Done<GetReply> done);
  void AsyncReadHistory(UserClient& user, Client& client, const ReadOptions& options,
                        Done<HistoryPage> done);

  // The steps, for a call that reads several times.

  // Calls `done` with a shared confirmation that starts after this call, or with null if the read
  // must use the client library. It may do that immediately.
  void Confirm(UserClient& user, const ReadOptions& options, ReadConfirmer::Done done);
  // These return nullopt if the read must use the client library, which also reports all errors. A
  // strong level needs `confirmed`. For several reads of one state, use AsOf() after the first.
  // Each does a bounded amount of work, so a caller that makes many must yield in between.
  std::optional<GetReply> TryGet(UserClient& user, std::string_view key, const ReadOptions& options,
                                 const Proof& confirmed = nullptr);
  std::optional<ScanPage> TryScan(UserClient& user, const Range& range, const ScanOptions& options,
                                  const Proof& confirmed = nullptr);
  std::optional<HistoryPage> TryReadHistory(UserClient& user, const ReadOptions& options,
                                            const Proof& confirmed = nullptr);

 private:
  using Clock = ReadConfirmer::Clock;

  // Asks the node who the user is, unless that is known for the current users and roles.
  void RenewIdentity(UserClient& user);
  template <typename AnyOptions, typename Read>
  auto Try(UserClient& user, const AnyOptions& options, const Proof& confirmed, const Read& read);
  template <typename Reply, typename ReadHere, typename AskLibrary>
  void ConfirmAndRead(UserClient& user, const ReadOptions& options, ReadHere read_here,
                      AskLibrary ask_library, Done<Reply> done);

  const std::unique_ptr<NodeReader> reader_;  // may be null
  const std::shared_ptr<PromptConfirmer> confirmer_;
};

}  // namespace quorate::gateway
