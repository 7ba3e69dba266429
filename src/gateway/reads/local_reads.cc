#include "src/gateway/reads/local_reads.h"

#include <utility>

namespace quorate::gateway {

LocalReads::LocalReads(NodeReaders* readers, std::shared_ptr<ReadConfirmer> confirmer)
    : reader_(readers != nullptr ? readers->NewReader() : nullptr),
      confirmer_(std::move(confirmer)) {}

void LocalReads::AsyncGet(UserClient& /*user*/, Client& client, std::string_view key,
                          const ReadOptions& options, Done<GetReply> done) {
  client.AsyncGet(key, options, std::move(done));
}

void LocalReads::AsyncReadHistory(UserClient& /*user*/, Client& client, const ReadOptions& options,
                                  Done<HistoryPage> done) {
  client.AsyncReadHistory(options, std::move(done));
}

void LocalReads::Confirm(UserClient&, std::chrono::milliseconds, ReadConfirmer::Done done) {
  done(nullptr);
}

std::optional<GetReply> LocalReads::TryGet(UserClient&, std::string_view, const ReadOptions&,
                                           const Proof&) {
  return std::nullopt;
}

std::optional<ScanPage> LocalReads::TryScan(UserClient&, const Range&, const ScanOptions&,
                                            const Proof&) {
  return std::nullopt;
}

std::optional<HistoryPage> LocalReads::TryReadHistory(UserClient&, const ReadOptions&,
                                                      const Proof&) {
  return std::nullopt;
}

}  // namespace quorate::gateway
