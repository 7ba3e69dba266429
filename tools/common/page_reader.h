// Reads the pages of a scan, each while the caller handles the one before.
#pragma once

#include <cstdint>
#include <future>
#include <string>

#include "src/format/scan_progress.h"
#include "tools/common/settings.h"

namespace quorate::tools {

// A scan as of an index continues on another node if its node fails.
class PageReader {
 public:
  PageReader(const Settings& settings, Range range, ScanOptions options);

  Result<ScanPage> Next();
  // False if Next() has returned the last page or an error.
  bool more() const { return next_.valid(); }
  // The number of keys so far.
  std::uint64_t count() const { return progress_.count(); }
  // Of the page that Next() has returned. Empty without -v and --json.
  const std::string& request_id() const { return request_id_; }

 private:
  Result<ScanPage> Fetch();

  const Settings& settings_;
  BulkClient client_;
  ScanProgress progress_;
  std::future<Result<ScanPage>> next_;
  std::string request_id_;
};

}  // namespace quorate::tools
