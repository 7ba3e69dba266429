#include "storage/state/env/background_pause.h"

#include <algorithm>
#include <cstdint>
#include <thread>
#include <utility>

#include "base/progress.h"

namespace quorate::storage {
namespace {

class PausingCollector final : public rocksdb::TablePropertiesCollector {
 public:
  // `pause` may be null.
  explicit PausingCollector(std::shared_ptr<const BackgroundPause> pause)
      : pause_(std::move(pause)) {}

  const char* Name() const override { return "quorate.Pause"; }
  // RocksDB holds no lock here.
  rocksdb::Status AddUserKey(const rocksdb::Slice& /*key*/, const rocksdb::Slice& /*value*/,
                             rocksdb::EntryType /*type*/, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_size*/) override {
    if (pause_ != nullptr) pause_->Wait();
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* /*properties*/) override {
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  const std::shared_ptr<const BackgroundPause> pause_;
};

class PausingCollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  explicit PausingCollectorFactory(std::shared_ptr<const BackgroundPause> pause)
      : pause_(std::move(pause)) {}

  const char* Name() const override { return "quorate.Pause"; }
  // The table of a flush has no level until it is ingested. RocksDB owns the result.
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override {
    return new PausingCollector(context.level_at_creation >= 0 ? pause_ : nullptr);
  }

 private:
  const std::shared_ptr<const BackgroundPause> pause_;
};

}  // namespace

void BackgroundPause::BeginBatch(Clock::time_point now) {
  const Clock::time_point from = std::max(now + delay_, extended_until_.load());
  repaid_at_ = std::max(repaid_at_, from);
  from_ = from;
  until_ = from + kMaxDuration - (repaid_at_ - from);
}

void BackgroundPause::EndBatch(Clock::time_point now) {
  const Clock::time_point from = from_;
  const Clock::time_point end =
      std::min(until_.load(), now + std::min((now - from) / 2, kMaxExtension));
  if (end > from) {
    repaid_at_ += 2 * (end - from);
    extended_until_ = end;
  }
  until_ = Clock::time_point();
  if (now >= extended_until_.load()) extended_until_ = Clock::time_point();
}

void BackgroundPause::Cancel(Clock::time_point now) {
  until_ = std::min(until_.load(), now);
  extended_until_ = Clock::time_point();
}

bool BackgroundPause::IsActive(Clock::time_point now) const {
  return (now < until_.load() && now >= from_.load()) || now < extended_until_.load();
}

void BackgroundPause::Wait() const {
  if (std::max(until_.load(), extended_until_.load()) == Clock::time_point()) return;
  for (; IsActive(Clock::now()); NoteProgress()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewPausingCollectorFactory(
    std::shared_ptr<const BackgroundPause> pause) {
  return std::make_shared<PausingCollectorFactory>(std::move(pause));
}

}  // namespace quorate::storage
