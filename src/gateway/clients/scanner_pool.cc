#include "src/gateway/clients/scanner_pool.h"

#include <utility>

namespace quorate::gateway {
namespace {

// The port notices a reader's progress once a second.
constexpr std::chrono::seconds kMinScanStall{2};

}  // namespace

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
  if (HasAdmitted(scanner)) return true;
  if (!waiting_.empty() || (!HasPlace() && !EvictStalled())) return false;
  long_scans_.insert(&scanner);
  ++usage_->long_scans;
  return true;
}

void ScannerPool::AwaitLongScan(Scanner::Clock::time_point deadline,
                                std::function<void(std::shared_ptr<Scanner>)> done) {
  const auto waiter = std::make_shared<Waiter>(Waiter{boost::asio::steady_timer(loop_, deadline)});
  waiter->deadline.async_wait(
      [waiter, done = std::move(done)](auto /*error*/) { done(std::move(waiter->scanner)); });
  waiting_.push_back(waiter);
  ServeAt({});
}

void ScannerPool::ServeAt(Scanner::Clock::time_point time) {
  timer_.expires_at(time);
  timer_.async_wait([pool = weak_from_this()](const boost::system::error_code& error) {
    if (const auto alive = pool.lock(); alive != nullptr && !error) alive->ServeWaiting();
  });
}

void ScannerPool::ServeWaiting() {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const std::shared_ptr<Waiter> waiter = waiting_.front().lock();
    if (waiter == nullptr) continue;  // its deadline has passed
    if (!HasPlace() && !EvictStalled()) {
      const Scanner* const slowest = Slowest();
      return ServeAt((slowest != nullptr ? slowest->reader->read_at : Scanner::Clock::now()) +
                     kMinScanStall);
    }
    waiter->scanner = Acquire();
    long_scans_.insert(waiter->scanner.get());
    ++usage_->long_scans;
    waiter->deadline.cancel();
  }
}

// A thread can evict only its own scans, so those of the others must not take its last place.
bool ScannerPool::HasPlace() const {
  return long_scans_.empty() ||
         usage_->long_scans < (memory_.HasRoomForScans() ? kMaxLongScans : kFewLongScans);
}

Scanner* ScannerPool::Slowest() const {
  Scanner* slowest = nullptr;
  for (Scanner* scanner : long_scans_) {
    if (!scanner->evict) continue;
    if (slowest == nullptr || scanner->reader->read_at < slowest->reader->read_at)
      slowest = scanner;
  }
  return slowest;
}

bool ScannerPool::EvictStalled() {
  Scanner* const slowest = Slowest();
  if (slowest == nullptr || Scanner::Clock::now() < slowest->reader->read_at + kMinScanStall)
    return false;
  std::exchange(slowest->evict, nullptr)();
  return true;
}

void ScannerPool::Release(std::unique_ptr<Scanner> scanner) {
  usage_->long_scans -= long_scans_.erase(scanner.get());
  scanner->evict = nullptr;
  if (!waiting_.empty()) ServeAt({});
  // An idle scanner saves the next scan a handshake, but keeps a connection and its memory.
  constexpr std::size_t kMaxIdle = 32;
  const bool has_room = idle_.empty() || (idle_.size() < kMaxIdle && memory_.HasSpareRoom());
  if (scanner->MayAbandonScan() && has_room) {
    idle_.push_back(std::move(scanner));
  }
}

}  // namespace quorate::gateway
