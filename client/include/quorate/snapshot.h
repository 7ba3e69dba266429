// Several reads of one state. The keys must have history (history.h).
//
//   const auto snapshot = client.Snapshot(quorate::kStrong);
//   if (!snapshot) return Fail(snapshot.error());
//   const auto accounts = snapshot->ScanAll(quorate::Range::Prefix("accounts/"));
//   const auto total = snapshot->Get("total");
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "quorate/callback.h"
#include "quorate/keys_arg.h"
#include "quorate/level.h"
#include "quorate/read.h"
#include "quorate/result.h"
#include "quorate/string_arg.h"
#include "quorate/token.h"

namespace quorate {

namespace internal {
class Core;
class SnapshotOperation;
}  // namespace internal

// A snapshot is only a position in the log. It holds nothing on any node, and its reads fail with
// kCompacted once the floor has passed it. Copyable and thread-safe.
class SnapshotReader {
 public:
  SnapshotReader() = default;  // its reads fail with kClosed, as they do once the client is gone

  const Token& token() const { return token_; }
  std::uint64_t revision() const { return token_.index; }
  // Pass this level to the client's asynchronous reads, or to another client.
  Level level() const { return AsOf(token_); }

  // These block, and work like the Client's calls. They ignore the level in `o`, except for
  // Level::on_unmet. kInvalid: `o` has an SLA with a step that reads another state.
  Result<GetReply> Get(StringViewArg key, const ReadOptions& o = {}) const;
  Result<MultiGetReply> MultiGet(KeysArg keys, const ReadOptions& o = {}) const;
  Result<ScanPage> Scan(const Range& range, const ScanOptions& o = {}) const;
  Result<ScanPage> ScanNext(Cursor cursor, const ScanOptions& o = {}) const;
  Result<ScanSummary> ForEach(const Range& range, const Callback<bool(Item&)>& each,
                              const ScanOptions& o = {}) const;
  Result<ScanPage> ScanAll(const Range& range, const ScanOptions& o = {}) const;

 private:
  friend class internal::SnapshotOperation;
  SnapshotReader(std::weak_ptr<internal::Core> core, const Token& token)
      : core_(std::move(core)), token_(token) {}

  std::weak_ptr<internal::Core> core_;
  Token token_;
};

}  // namespace quorate
