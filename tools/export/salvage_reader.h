// Reads the keys for `export --skip-damaged` from one node, and keeps account of what is missing.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "src/format/replies.h"
#include "tools/common/settings.h"
#include "tools/export/lease_times.h"

namespace quorate::tools {

// It uses --node, or else the reachable node that has applied the most entries.
class SalvageReader {
 public:
  SalvageReader(const Settings& settings, Range range);

  // These two are as in PageReader. A page has no certificate.
  Result<ScanPage> Next();
  bool more() const { return !next_.empty(); }
  // Leaves out the leases that the node cannot read.
  LeaseTimes ReadLeases(const ScanPage& page);

  // The rest is valid after the last page.

  // Without a confirmation, an unreachable member may have later entries.
  bool complete() const { return lost_.empty() && confirmed_; }
  // Returns sentences that name the source and each loss.
  std::vector<std::string> Describe() const;
  // Returns node, index, confirmed, omitted_entries and lost_ranges.
  Json ToJson() const;

 private:
  Result<void> ChooseNode();
  static Error Explain(Error error);
  bool ParseHeading(std::string_view text);
  std::uint64_t OmittedEntries() const;

  const Settings& settings_;
  const Range range_;
  BulkClient client_;
  std::string next_;  // the name of the next page's document
  std::uint64_t node_ = 0;
  std::string address_;
  bool confirmed_ = false;        // a quorum has confirmed that the node is up to date
  std::uint64_t last_index_ = 0;  // of the longest log
  std::uint64_t index_ = 0;       // of the exported state
  std::vector<Range> lost_;
  bool serves_leases_ = true;
};

}  // namespace quorate::tools
