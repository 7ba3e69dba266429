// Reads the pages of a scan, each while the caller handles the one before.
#pragma once

#include <cstdint>
#include <future>
#include <memory>
#include <string>

#include "client/recipes/scan_progress.h"
#include "tools/common/settings.h"

namespace quorate::tools {

// All pages are from one state, even if the scan continues on another node.
class PageReader {
 public:
  PageReader(const Settings& settings, Range range, const ScanOptions& options);

  Result<ScanPage> Next();
  // False if Next() has returned the last page or an error.
  bool more() const { return next_.valid(); }
  // The number of keys so far.
  std::uint64_t count() const { return count_; }
  // Of the page that Next() has returned. Empty without -v and --json.
  const std::string& request_id() const { return request_id_; }
  // For further reads about the keys of a page.
  Client& client() { return client_; }

 private:
  Result<ScanPage> ReadFirstPage();
  void Prefetch();

  const Settings& settings_;
  BulkClient client_;
  const std::shared_ptr<internal::ScanProgress> progress_;  // in use while `next_` is pending
  std::future<Result<ScanPage>> next_;
  std::uint64_t count_ = 0;
  std::string request_id_;
};

}  // namespace quorate::tools
