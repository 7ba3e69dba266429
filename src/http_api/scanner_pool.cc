#include "src/http_api/scanner_pool.h"

#include <utility>

namespace quorate::http_api {

std::shared_ptr<Scanner> ScannerPool::Acquire() {
  std::unique_ptr<Scanner> scanner;
  if (idle_.empty()) {
    scanner = std::make_unique<Scanner>(loop_, options_, memory_);
  } else {
    scanner = std::move(idle_.back());
    idle_.pop_back();
  }
  return {scanner.release(), [pool = weak_from_this()](Scanner* used) {
            std::unique_ptr<Scanner> owned(used);
            if (const auto alive = pool.lock()) alive->Release(std::move(owned));
          }};
}

bool ScannerPool::AdmitLongScan(Scanner& scanner) {
  if (long_scans_.size() >= kMaxLongScans && !EvictStalled()) return false;
  long_scans_.insert(&scanner);
  return true;
}

bool ScannerPool::EvictStalled() {
  constexpr std::chrono::milliseconds kMinStall{250};
  Scanner* slowest = nullptr;
  Scanner::Clock::time_point since = Scanner::Clock::now() - kMinStall;
  for (Scanner* scanner : long_scans_) {
    if (!scanner->evict || scanner->waits_since > since) continue;
    slowest = scanner;
    since = scanner->waits_since;
  }
  if (slowest != nullptr) std::exchange(slowest->evict, nullptr)();
  return slowest != nullptr;
}

void ScannerPool::Release(std::unique_ptr<Scanner> scanner) {
  long_scans_.erase(scanner.get());
  scanner->evict = nullptr;
  constexpr int kMaxAbandonedScans = 15;  // a node keeps 16 scans per connection
  constexpr std::size_t kMaxIdle = 32;
  const bool has_room = idle_.empty() || (idle_.size() < kMaxIdle && memory_.HasSpareRoom());
  if (scanner->abandoned_scans < kMaxAbandonedScans && has_room) {
    idle_.push_back(std::move(scanner));
  }
}

}  // namespace quorate::http_api
