#include "src/etcd_api/snapshot/store_call.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include "quorate/status.h"

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kOptionalCatchUpTimeout{1'000};
constexpr std::chrono::milliseconds kSentBackupTimeout{3'000};

Status NoStoreAccessStatus() {
  return EtcdError(Code::kPermissionDenied, "permission denied",
                   "hashes require an administrator, and snapshots the backup permission");
}

// etcdctl would repeat the call for ever after UNAVAILABLE, and never print the reason.
Status NotCurrentStatus(const Error& error) {
  return OwnError(Code::kFailedPrecondition,
                  "this node cannot confirm that its data is current. Retry at another node, or "
                  "save stale data with `quorate backup --behind-is-fine`. The cause: " +
                      ToString(error));
}

class StoreCall final : public Call::Listener, public std::enable_shared_from_this<StoreCall> {
 public:
  StoreCall(ExchangePtr exchange, StoreMethod method)
      : exchange_(std::move(exchange)), method_(std::move(method)) {}
  ~StoreCall() override { CancelJob(); }

  // No lease follows the largest ID, so this read only makes the node catch up.
  void OnMessage(std::string_view message) override {
    request_ = message;
    received_ = std::chrono::floor<UnixTime::duration>(std::chrono::system_clock::now());
    auto options = exchange_->options<ReadOptions>();
    options.node = exchange_->node.id;
    options.level = exchange_->requested_level.value_or(kStrong);
    if (!method_.is_backup) {
      options.timeout = std::min(exchange_->Timeout(), kOptionalCatchUpTimeout);
    }
    exchange_->client().AsyncListLeases(
        UINT64_MAX, options,
        [self = shared_from_this()](const Result<LeasePage>& page) { self->OnCaughtUp(page); });
  }

  void OnWritable() override {
    while (job_ != nullptr && exchange_->call->writable() && SendMessage()) continue;
  }
  void OnCancelled() override { CancelJob(); }

 private:
  void OnCaughtUp(const Result<LeasePage>& page) {
    if (!page) {
      if (ToStatus(page.error()).code != Code::kUnavailable) return exchange_->Fail(page.error());
      if (method_.is_backup) return exchange_->Fail(NotCurrentStatus(page.error()));
    }
    if (page) NoteFreshness(page->certificate);
    const std::uint64_t revision = page ? page->certificate.applied_index : 0;
    exchange_->client().AsyncReadAccess(
        exchange_->options<CallOptions>().Node(exchange_->node.id),
        [this, self = shared_from_this(), revision](const Result<Access>& access) {
          if (!access) return exchange_->Fail(access.error());
          if (!IsPermitted(*access)) return exchange_->Fail(NoStoreAccessStatus());
          exchange_->permit.LeaveLane();
          if (!exchange_->call->ended()) Enqueue(access->asked_by, revision);
        });
  }

  void NoteFreshness(const Certificate& certificate) {
    if (certificate.age && certificate.lag == 0) current_at_ = received_ - *certificate.age;
  }

  // Only administrators see the roles of others.
  bool IsPermitted(const Access& access) const {
    return access.administers ||
           (method_.is_backup && std::ranges::any_of(access.roles, &Role::backup));
  }

  // Returns a function for any thread, which calls `step` on the port's thread.
  template <typename... Arguments>
  auto FromWorker(void (StoreCall::*step)(const Arguments&...)) {
    return [&loop = exchange_->node.loop, weak = weak_from_this(), step](const Arguments&... all) {
      boost::asio::post(loop, [weak, step, all...] {
        if (const auto self = weak.lock()) ((*self).*step)(all...);
      });
    };
  }

  void Enqueue(const std::string& user, std::uint64_t min_revision) {
    job_ = std::make_shared<Job>(FromWorker(&StoreCall::OnWritable));
    pb::ResponseHeader header;
    exchange_->SetHeader(min_revision, header);
    auto run = [&store = *exchange_->node.store, &job = *job_, request = std::move(request_),
                work = method_.work, finish = FromWorker(&StoreCall::Finish), header, user,
                min_revision, is_backup = method_.is_backup] {
      auto view = store.OpenView(min_revision);
      if (!view) return finish(StoreStatus(storage::Forward(view)), 0);
      // The permissions may have changed while the job waited.
      const bool permitted = is_backup ? (*view)->MayBackUp(user) : (*view)->IsAdministrator(user);
      if (!permitted) return finish(NoStoreAccessStatus(), 0);
      const std::uint64_t revision = (*view)->revision();
      // A partial snapshot must not hide that the real backups have stopped.
      const bool is_recorded = is_backup && (*view)->CoversAllKeys();
      StoreTask task{job, request, std::move(*view), header};
      task.header.set_revision(static_cast<std::int64_t>(revision));
      finish(work(task), is_recorded ? revision : 0);
    };
    if (method_.queue.Add(job_, std::move(run))) return;
    exchange_->Fail(EtcdError(Code::kResourceExhausted, "too many requests",
                              std::to_string(JobQueue::kMaxWaiting) +
                                  " such calls already wait at this node. Retry later"));
  }

  bool SendMessage() {
    std::optional<std::string> message = job_->TakeMessage();
    if (!message) return false;
    exchange_->call->Send({*std::move(message)});
    return true;
  }

  // `backup_index` is 0 unless the call can count as a backup.
  void Finish(const Status& status, const std::uint64_t& backup_index) {
    while (status.ok() && SendMessage()) continue;
    if (!status.ok() || backup_index == 0) return exchange_->call->Finish(status);
    if (!exchange_->call->ended()) RecordSentAndFinish(backup_index);
  }

  // The record precedes the end of the call, so that the client's job can confirm it at once. The
  // call succeeds even if it cannot be recorded.
  void RecordSentAndFinish(std::uint64_t index) {
    auto options = exchange_->options<CallOptions>();
    options.timeout =
        std::clamp(exchange_->Timeout() / 2, std::chrono::milliseconds(1), kSentBackupTimeout);
    const SnapshotTaken snapshot{.index = index, .current_at = current_at_};
    exchange_->client().AsyncRecordSentBackup(
        snapshot, options,
        [exchange = exchange_](const Result<WriteReply>&) { exchange->call->Finish({}); });
  }

  void CancelJob() {
    if (job_ != nullptr) job_->Cancel();
  }

  const ExchangePtr exchange_;
  const StoreMethod method_;
  std::string request_;
  UnixTime received_;
  std::optional<UnixTime> current_at_;  // as in SnapshotTaken
  std::shared_ptr<Job> job_;
};

}  // namespace

std::shared_ptr<Call::Listener> StartStoreCall(ExchangePtr exchange, StoreMethod method) {
  return std::make_shared<StoreCall>(std::move(exchange), std::move(method));
}

Status StoreStatus(const storage::Status& status) {
  if (status) return {};
  const auto& [code, message] = status.error();
  if (code == storage::ErrorCode::kNoSpace) return OwnError(Code::kResourceExhausted, message);
  return OwnError(code == storage::ErrorCode::kExpired ? Code::kAborted : Code::kInternal, message);
}

}  // namespace quorate::etcd_api
