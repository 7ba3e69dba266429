#include "src/etcd_api/snapshot/backup_ending.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <memory>
#include <utility>

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kBackupPollInterval{50};
constexpr std::chrono::milliseconds kBackupSettleTime{250};
constexpr std::chrono::milliseconds kBackupRecordTimeout{3'000};

class BackupEnding : public std::enable_shared_from_this<BackupEnding> {
 public:
  BackupEnding(ExchangePtr exchange, const SnapshotTaken& snapshot)
      : exchange_(std::move(exchange)), snapshot_(snapshot), timer_(exchange_->node.loop) {}

  void AwaitDelivery() {
    if (exchange_->call->has_unsent_messages()) {
      return After(kBackupPollInterval, &BackupEnding::AwaitDelivery);
    }
    After(kBackupSettleTime, &BackupEnding::Record);
  }

 private:
  std::chrono::milliseconds WithinDeadline(std::chrono::milliseconds time) const {
    return std::clamp(exchange_->Timeout() / 2, std::chrono::milliseconds(1), time);
  }

  void After(std::chrono::milliseconds delay, void (BackupEnding::*step)()) {
    timer_.expires_after(WithinDeadline(delay));
    timer_.async_wait([self = shared_from_this(), step](const boost::system::error_code& error) {
      if (!error && !self->exchange_->call->ended()) ((*self).*step)();
    });
  }

  void Record() {
    auto options = exchange_->options<CallOptions>();
    options.timeout = WithinDeadline(kBackupRecordTimeout);
    exchange_->client().AsyncRecordBackup(
        snapshot_, options,
        [exchange = exchange_](const Result<WriteReply>&) { exchange->call->Finish({}); });
  }

  const ExchangePtr exchange_;
  const SnapshotTaken snapshot_;
  boost::asio::steady_timer timer_;
};

}  // namespace

void EndAsBackup(ExchangePtr exchange, const SnapshotTaken& snapshot) {
  if (exchange->call->ended()) return;
  std::make_shared<BackupEnding>(std::move(exchange), snapshot)->AwaitDelivery();
}

}  // namespace quorate::etcd_api
