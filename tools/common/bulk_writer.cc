#include "tools/common/bulk_writer.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "client/tool_calls.h"
#include "src/format/input_limits.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

std::size_t HashOfKey(const std::string& key) {
  return std::hash<std::string>()(key);
}

// The others may still be written.
bool IsOfThisRecordAlone(const Error& error) {
  return error.code == ErrorCode::kInvalid || error.code == ErrorCode::kTooLarge;
}

// Whether one record may have caused the rejection of its batch.
bool MayBeOfOneRecord(const Error& error) {
  return IsOfThisRecordAlone(error) || error.code == ErrorCode::kDenied;
}

// A put that is `leased` becomes a nested transaction, which succeeds if its key has no lease.
RangeTransaction MakeBulkTransaction(const std::vector<Change>& puts,
                                     const std::vector<bool>& leased) {
  RangeTransaction all;
  for (std::size_t i = 0; i < puts.size(); ++i) {
    RangePut put{.key = puts[i].key, .value = puts[i].value, .ttl = puts[i].ttl};
    if (leased[i]) {
      RangeTransaction guarded;
      guarded.When(RangeCompare::Lease(puts[i].key, Relation::kEqual, 0)).Then(std::move(put));
      all.Then(NestedTransaction(std::move(guarded)));
    } else {
      all.Then(std::move(put));
    }
  }
  return all;
}

std::span<const RangeResult> ResultsOfReply(const WriteReply& /*reply*/) {
  return {};
}

std::span<const RangeResult> ResultsOfReply(const RangeTransactionReply& reply) {
  return reply.results;
}

}  // namespace

// With several batches in the window, the link stays busy while one of them is committed.
std::size_t BulkWriter::BatchBytes() const {
  return std::min(kBatchBytes, window_.bytes() / 4);
}

// Whether that many further records, of `bytes` in total, fit a window.
bool BulkWriter::HasRoom(std::size_t records, std::size_t bytes) const {
  if (bytes_ >= window_.bytes()) return false;
  records += keys_.size();
  bytes += bytes_;
  return keys_.empty() || (records <= kWindow && bytes <= kWindowBytes) ||
         (records <= kSmallWindow && bytes <= kSmallWindowBytes);
}

bool BulkWriter::Add(Record record) {
  const std::size_t key = HashOfKey(record.key);
  const std::size_t bytes = record.key.size() + record.value.size();
  std::unique_lock lock(mutex_);
  SendRetries();
  while (!stopped_ && (!HasRoom(1, bytes) || keys_.contains(key))) {
    waiting_for_key_ = keys_.contains(key);
    if (waiting_for_key_) Flush();
    WaitForChange(lock);
  }
  waiting_for_key_ = false;
  if (stopped_) {
    Leave(record.line);
    return false;
  }
  const bool alone = bytes > kMaxBatchedBytes;
  if (alone || unsent_.bytes + bytes > BatchBytes()) Flush();
  keys_.insert(key);
  bytes_ += bytes;
  unsent_.puts.push_back(Change::Put(std::move(record.key), std::move(record.value)));
  unsent_.puts.back().ttl = record.ttl;
  unsent_.lines.push_back(record.line);
  unsent_.leased.push_back(record.leased);
  unsent_.bytes += bytes;
  if (alone || in_flight_ == 0 || unsent_.lines.size() == kBatchRecords) Flush();
  return true;
}

void BulkWriter::Finish() {
  std::unique_lock lock(mutex_);
  draining_ = true;
  Flush();
  while (!keys_.empty()) WaitForChange(lock);
}

void BulkWriter::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  cancel_at_ = Clock::now() + kStopTime;
  changed_.notify_one();
}

BulkResult BulkWriter::result() const {
  const std::lock_guard lock(mutex_);
  return result_;
}

void BulkWriter::WaitForChange(std::unique_lock<std::mutex>& lock) {
  if (!retries_.empty()) {
    changed_.wait_until(lock, retries_.front().due);
  } else if (!cancel_at_) {
    changed_.wait(lock);
  } else if (changed_.wait_until(lock, *cancel_at_) == std::cv_status::timeout) {
    cancel_at_.reset();
    cancellation_.Cancel();
  }
  SendRetries();
}

// Sends the batches that are due, or gives up all of them when stopped.
void BulkWriter::SendRetries() {
  while (!retries_.empty() && (stopped_ || retries_.front().due <= Clock::now())) {
    Batch retry = std::move(retries_.front());
    retries_.pop_front();
    if (stopped_) {
      GiveUp(retry);
      continue;
    }
    const bool waited_long = retry.due - retry.flight.sent >= kOutageTime;
    if (retry.attempts >= kOutage || waited_long) TellOutage(*retry.error);
    result_.resent += retry.lines.size();
    Send(std::move(retry));
  }
}

void BulkWriter::TellOutage(const Error& error) {
  if (std::exchange(outage_told_, true)) return;
  progress_.Clear();
  PrintError("writes are failing (" + std::string(ToString(error.code)) + ": " + error.detail +
             "). Retrying until they succeed, or until Ctrl-C");
}

void BulkWriter::Flush() {
  if (unsent_.lines.empty()) return;
  Batch batch = std::exchange(unsent_, {});
  if (!stopped_) return Send(std::move(batch));
  for (const std::uint64_t line : batch.lines) Leave(line);
  Forget(batch);
}

void BulkWriter::Send(Batch batch) {
  batch.flight = window_.OnSent(batch.bytes, Clock::now());
  // On the heap, so that the key and value that are being read stay where they are.
  auto kept = std::make_unique<Batch>(std::move(batch));
  const std::vector<Change>& puts = kept->puts;
  const std::vector<bool>& leased = kept->leased;
  auto settle = [this, kept = std::move(kept)](const auto& reply) {
    if (reply) {
      Settled(std::move(*kept), nullptr, ResultsOfReply(*reply));
    } else {
      Settled(std::move(*kept), &reply.error(), {});
    }
  };
  ++in_flight_;
  WriteOptions options{.cancellation = cancellation_};
  const Change& put = puts.front();
  if (put.value.size() > input_limits::kMaxPutBytes || std::ranges::count(leased, true) > 0) {
    const RangeTransaction transaction = MakeBulkTransaction(puts, leased);
    return client_.AsyncExecuteRange(transaction, options, std::move(settle));
  }
  if (puts.size() > 1) {
    return internal::ToolCalls::AsyncPutBlindly(client_, puts, options, std::move(settle));
  }
  options.ttl = put.ttl;
  client_.AsyncPut(put.key, put.value, options, std::move(settle));
}

// Each record then gets its own outcome.
void BulkWriter::SendSeparately(Batch batch) {
  for (std::size_t i = 0; i < batch.lines.size(); ++i) {
    Change& put = batch.puts[i];
    Batch single{.lines = {batch.lines[i]},
                 .bytes = put.key.size() + put.value.size(),
                 .uncertain = batch.uncertain};
    single.puts.push_back(std::move(put));
    single.leased.push_back(batch.leased[i]);
    Send(std::move(single));
  }
}

void BulkWriter::Settled(Batch sent, const Error* error, std::span<const RangeResult> results) {
  const std::lock_guard lock(mutex_);
  --in_flight_;
  if (error == nullptr) {
    window_.OnAcknowledged(sent.flight, Clock::now());
    CountWritten(sent, results);
    outage_told_ = false;
    Forget(sent);
  } else {
    window_.OnFailed(sent.flight);
    Failed(std::move(sent), *error);
  }
  if (in_flight_ == 0) Flush();
}

void BulkWriter::CountWritten(const Batch& sent, std::span<const RangeResult> results) {
  for (std::size_t i = 0; i < sent.puts.size(); ++i) {
    if (sent.leased[i] && i < results.size() && !results[i].succeeded) {
      ++result_.spared;
    } else {
      ++result_.written;
      result_.bytes += sent.puts[i].key.size() + sent.puts[i].value.size();
    }
  }
}

void BulkWriter::Failed(Batch sent, const Error& error) {
  sent.uncertain = sent.uncertain || error.maybe_applied();
  sent.error = error;
  ++sent.attempts;
  if (!stopped_ && sent.lines.size() > 1 && MayBeOfOneRecord(error)) {
    return SendSeparately(std::move(sent));
  }
  if (IsOfThisRecordAlone(error)) return GiveUp(sent);
  // A user who may only write can still import the other records.
  if (error.code == ErrorCode::kDenied && sent.leased.front()) {
    sent.error->detail += ". A record with a lease needs the permissions read and write";
    return GiveUp(sent);
  }
  stopped_ = stopped_ || InVain(sent);
  if (stopped_) return GiveUp(sent);
  sent.due = Clock::now() + pause_;
  retries_.push_back(std::move(sent));
  changed_.notify_one();
}

// Whether there is nothing to wait for.
bool BulkWriter::InVain(const Batch& sent) const {
  switch (sent.error->code) {
    case ErrorCode::kCannotConnect:
      return result_.written + result_.spared == 0;  // else it is an outage
    case ErrorCode::kDiskFull:
      return sent.attempts >= kFullAttempts;
    case ErrorCode::kNotLeader:  // and no other may be asked
    case ErrorCode::kProtocol:
    case ErrorCode::kWrongCluster:
      return true;
    default:
      return sent.error->error_class == ErrorClass::kFinal;
  }
}

void BulkWriter::GiveUp(const Batch& sent) {
  (sent.uncertain ? result_.unknown : result_.refused) += sent.lines.size();
  if (!result_.first_error) result_.first_error = sent.error;
  if (stopped_) {
    for (const std::uint64_t line : sent.lines) Leave(line);
  }
  Forget(sent);
}

void BulkWriter::Leave(std::uint64_t line) {
  if (line == 0) return;
  result_.resume_line = std::min(result_.resume_line.value_or(line), line);
}

void BulkWriter::Forget(const Batch& batch) {
  for (const Change& put : batch.puts) keys_.erase(HashOfKey(put.key));
  bytes_ -= batch.bytes;
  // Waiting for the room of a whole batch costs one wake-up for many replies.
  const bool refill = HasRoom(kBatchRecords, kBatchBytes);
  if (stopped_ || waiting_for_key_ || (draining_ ? keys_.empty() : refill)) changed_.notify_one();
}

}  // namespace quorate::tools
