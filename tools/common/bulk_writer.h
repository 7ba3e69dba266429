// Many puts, pipelined through one client within a window: what `import` and the benchmark's
// preload share.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "quorate/client.h"
#include "tools/common/bulk_window.h"
#include "tools/common/progress.h"

namespace quorate::tools {

struct Record {
  std::string key;
  std::string value;
  std::uint64_t line = 0;  // of the input, where it begins; 0: it is of none
  std::chrono::milliseconds ttl{0};  // 0: the key stays
  // A copy of a leased key. It does not overwrite a key with a lease, which it would detach.
  bool leased = false;
};

struct BulkResult {
  std::uint64_t written = 0;
  std::uint64_t bytes = 0;           // of keys and values written
  std::uint64_t spared = 0;          // not written because of Record::leased
  std::uint64_t resent = 0;          // attempts that were sent again: see BulkWriter
  std::uint64_t refused = 0;         // certainly not written
  std::uint64_t unknown = 0;         // given up without knowing
  std::optional<Error> first_error;  // of the last two
  // If the writer has stopped: the smallest Record::line of what is not certainly written.
  std::optional<std::uint64_t> resume_line{};
};

// A put that ended without a certain outcome is sent again, however long an outage takes: the same
// value twice is the same as once. Puts of the same key wait for each other, so that the later one
// wins. Add() and Finish() belong to one thread; Stop() may come from any.
//
// Small records travel together in one transaction, which shares the cost of a request and of a log
// entry. A batch is sent when it is full or no request is in flight, so slow input needs no timer.
class BulkWriter {
 public:
  // `progress` belongs to the thread that adds; an outage is told in its place.
  // `pause`: before a record is sent again.
  BulkWriter(Client& client, Progress& progress,
             std::chrono::milliseconds pause = std::chrono::milliseconds(500),
             BulkWindow window = BulkWindow())
      : client_(client), progress_(progress), pause_(pause), window_(window) {}

  // Waits for room. False: stopped, by Stop() or by what waiting does not mend, such as a full
  // disk.
  bool Add(Record record);
  // Waits until everything added is settled.
  void Finish();
  void Stop();

  BulkResult result() const;

 private:
  using Clock = std::chrono::steady_clock;

  struct Batch {
    std::vector<Change> puts{};
    std::vector<std::uint64_t> lines{};  // Record::line of each put
    std::vector<bool> leased{};          // and its Record::leased
    std::size_t bytes = 0;               // of keys and values
    int attempts = 0;
    bool uncertain = false;  // an earlier one may have been executed
    Clock::time_point due{};
    BulkWindow::Flight flight{};
    std::optional<Error> error{};  // of the last one
  };

  // What every cluster accepts in one ToolCalls::AsyncPutBlindly().
  static constexpr std::size_t kBatchRecords = 128;
  static constexpr std::size_t kBatchBytes = 64 << 10;
  // A larger record is cheaper as a plain put, which the server copies less often.
  static constexpr std::size_t kMaxBatchedBytes = 4 << 10;
  // The writes of other clients wait behind the outstanding records, which must fit `window_` and
  // one of these two limits.
  static constexpr std::size_t kWindow = 512;
  static constexpr std::size_t kWindowBytes = BulkWindow::kMaxBytes;
  static constexpr std::size_t kSmallWindow = 2048;
  static constexpr std::size_t kSmallWindowBytes = std::size_t{1} << 20;
  static constexpr int kOutage = 4;        // attempts of one record
  static constexpr int kFullAttempts = 3;  // at a full disk
  // One attempt that fails after the usual time of kOutage attempts shows an outage too.
  static constexpr std::chrono::seconds kOutageTime{10};
  // After Stop(), the writes in flight get the default deadline to report their outcome.
  static constexpr std::chrono::seconds kStopTime{2};

  std::size_t BatchBytes() const;
  bool HasRoom(std::size_t records, std::size_t bytes) const;
  void WaitForChange(std::unique_lock<std::mutex>& lock);
  void SendRetries();
  void TellOutage(const Error& error);
  void Flush();
  void Send(Batch batch);
  void SendSeparately(Batch batch);
  void Settled(Batch sent, const Error* error, std::span<const RangeResult> results);
  void CountWritten(const Batch& sent, std::span<const RangeResult> results);
  void Failed(Batch sent, const Error& error);
  bool InVain(const Batch& sent) const;
  void GiveUp(const Batch& sent);
  void Leave(std::uint64_t line);
  void Forget(const Batch& batch);

  Client& client_;
  Progress& progress_;
  const std::chrono::milliseconds pause_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  BulkWindow window_;
  // The hashes of the keys that are unsent, in flight or waiting for a retry. A collision only
  // delays a record.
  std::unordered_set<std::size_t> keys_;
  std::size_t bytes_ = 0;      // of these
  Batch unsent_;               // empty unless a request is in flight
  std::size_t in_flight_ = 0;  // requests
  std::deque<Batch> retries_;  // by due time
  const Cancellation cancellation_ = Cancellation::Make();
  std::optional<Clock::time_point> cancel_at_;
  bool stopped_ = false;
  bool outage_told_ = false;
  bool waiting_for_key_ = false;
  bool draining_ = false;
  BulkResult result_;
};

}  // namespace quorate::tools
