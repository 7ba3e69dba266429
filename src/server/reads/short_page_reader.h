// Reads one short page of a scan for a thread that must not wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "src/gateway/reads/node_reader.h"
#include "src/server/reads/past_reads.h"
#include "storage/state/watch/deleted_keys.h"

namespace quorate::server {

struct ShortPage {
  ScanPage page{};  // without a certificate
  std::size_t bytes = 0;
  std::shared_ptr<const HistoryView> view{};
};

// For one thread.
class ShortPageReader {
 public:
  // Converts a record's deadline, or returns false.
  using FindTtl = std::function<bool(std::uint64_t, KeyTtl&)>;

  // Returns nullopt after any error, and if the page needs the disk, a long sort, or a long walk
  // over keys that it does not return. The state must have applied the index of an as-of level.
  std::optional<ShortPage> Read(const std::shared_ptr<const storage::StateMachine>& state,
                                const Range& range, const ScanOptions& options,
                                const FindTtl& find_ttl);

 private:
  storage::DeletionIndex deletions_;
};

}  // namespace quorate::server
