// The part that gets and multi-gets share: reads single keys, at the current or an earlier index.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "src/server/reads/kept_views.h"
#include "src/server/reads/past_reads.h"
#include "src/server/reads/read_executor.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// The reading methods return false if they have no answer. If failed() is still false then, the
// caller must try again with a view. The records have the heads that replies report.
class RecordLookup : public Lookup {
 protected:
  // An `as_of` of 0 reads the current state. `kept` is read if history no longer has that index.
  explicit RecordLookup(raft::Index as_of, std::shared_ptr<const KeptView> kept = nullptr)
      : as_of_(as_of), kept_(std::move(kept)) {}

  // Sets `at`. A past version is found only if it is in memory, whatever `cost` is.
  bool ReadWithoutView(const storage::StateMachine& state, std::string_view key,
                       storage::StateMachine::Cost cost, std::optional<storage::Record>& record);
  // For the read worker. Takes a view of the current state for ReadFromView(), and sets `at`.
  bool OpenView(const std::shared_ptr<const storage::StateMachine>& state);
  bool ReadFromView(std::string_view key, std::optional<storage::Record>& record);
  // Reads the same data without any effect, for storage::OverlapReads(). Returns its size.
  std::size_t TouchInView(std::string_view key) const;

  bool reads_past() const { return as_of_ != 0; }
  bool failed() const { return !status || rejection_ != nullptr; }
  // Rejects the request and returns true if history does not have the requested state.
  bool RejectIfUnavailable(const Request& request, ReadExecutor& reads);

 private:
  template <typename Value>
  bool Succeeded(const storage::Result<Value>& result) {
    if (!result) status = std::unexpected(result.error());
    return result.has_value();
  }

  void CountRecord(std::string_view key, const std::optional<storage::Record>& record);

  raft::Index as_of_;
  std::shared_ptr<const KeptView> kept_;
  // A key was newer than the index. Further current records are then not read in advance, because
  // nothing limits the size of those that are of no use.
  bool expects_changes_ = false;
  std::size_t discarded_bytes_ = 0;  // of current values that were newer than the index
  std::shared_ptr<const HistoryView> view_;
  std::unique_ptr<wire::Error> rejection_;
};

}  // namespace quorate::server
