// src/gateway/reads lets a gateway thread read its own node's state, without a native request.
//
//   node_reader.h        this file: what the node offers (src/server/reads implements it)
//   local_reads.h        what the ports call: confirms, reads here, or else uses the client library
//   prompt_confirmer.h   the confirmations that strong reads share
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "client/common/level_kind.h"
#include "quorate/history.h"
#include "quorate/read.h"
#include "src/gateway/clients/read_identity.h"

namespace quorate::wire {
class Certificate;
class HistoryStatus;
}  // namespace quorate::wire

namespace quorate::gateway {

struct ReadContext {
  const ReadIdentity& identity;
  LevelKind kind;  // of the read's level, which is valid and not strong-local
  // The reply to a strong read at this node that started after this read arrived, or null.
  const ReadReply* confirmed = nullptr;
};

// Belongs to one gateway thread, and never blocks it.
//
// A read returns what the same call of the client library would return if it were pinned to this
// node. It returns nullopt instead of any error, and whenever it would need the disk, a wait, much
// work or a quota. Nothing has been counted or logged then, and the caller must use the library.
class NodeReader {
 public:
  virtual ~NodeReader() = default;

  struct Access {
    std::uint64_t node = 0;
    std::uint64_t revision = 0;  // of the users and roles. An identity with another one is outdated
  };
  // Returns nullopt while the node serves no reads in this way.
  virtual std::optional<Access> CurrentAccess() = 0;
  // Whether a strong read should wait for a shared confirmation at this node. It should not if it
  // cannot be served here afterwards, or if the leader would answer it sooner.
  virtual bool MayConfirm(const ReadIdentity& identity, const ReadOptions& options) = 0;

  virtual std::optional<GetReply> Get(const ReadContext& context, std::string_view key,
                                      const ReadOptions& options) = 0;
  // With ScanOptions::single_page, the page may be shorter than requested. Otherwise it must hold
  // the whole range.
  virtual std::optional<ScanPage> Scan(const ReadContext& context, const Range& range,
                                       const ScanOptions& options) = 0;
  virtual std::optional<HistoryPage> ReadHistory(const ReadContext& context,
                                                 const ReadOptions& options) = 0;
};

// For a NodeReader: these complete a reply as the client library does.
void SetCertificate(const wire::Certificate& certificate, std::uint64_t cluster_id,
                    ReadReply& reply);
void SetStatus(const wire::HistoryStatus& status, HistoryPage& page);

// One for each node. Thread-safe. It must outlive its readers.
class NodeReaders {
 public:
  virtual ~NodeReaders() = default;
  virtual std::unique_ptr<NodeReader> NewReader() = 0;
};

}  // namespace quorate::gateway
