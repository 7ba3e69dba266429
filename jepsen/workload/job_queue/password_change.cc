#include <atomic>
#include <string>
#include <thread>
#include <utility>

#include "jepsen/workload/job_queue/keys.h"
#include "jepsen/workload/job_queue/roles.h"
#include "quorate/client.h"

namespace quorate::job_queue {
namespace {

// A renewal meets the denial within a third of this, long before the client would give up anyway.
constexpr milliseconds kActivityTtl{15'000};

// Every background activity of the library, in a client that keeps the old password.
class Activities {
 public:
  explicit Activities(Context& context)
      : context_(context),
        client_(context.WithPassword()),
        mirror_(client_.Mirror(Range::Prefix(kData))) {}

  bool Start() {
    if (!context_.Retry([this] { return mirror_.Wait(kStepPause) && KeepLease(); })) return false;
    if (!context_.Retry([this] { return OpenSession(); })) return false;
    client_.AsyncWatch(
        Range::Prefix(kData), [](ChangePage& /*page*/) { return true; }, {},
        [this](const Result<Token>& end) { RecordEnd("watch", end); });
    client_.AsyncObserve(
        kElection, [](const LeaderInfo& /*leader*/) { return true; }, WatchOptions(),
        [this](const Result<LeaderInfo>& end) { RecordEnd("observer", end); });
    client_.AsyncAcquireLock(kPasswordLock, {.wait = kWaitForever, .ttl = kActivityTtl},
                             [this](const Result<Lock>& end) { RecordEnd("lock wait", end); });
    return true;
  }

  // A mirror does not end, and reports its trouble only as text.
  void AwaitReports() {
    context_.Retry([this] {
      const std::string trouble = mirror_.Trouble();
      const bool denied = trouble.find(ToString(ErrorCode::kDenied)) != std::string::npos;
      if (denied) Report("mirror", true, trouble);
      return denied;
    });
    context_.Retry([this] { return reports_ == kCount; });
  }

 private:
  static constexpr int kCount = 6;

  bool KeepLease() {
    const auto lease = client_.GrantLease(kActivityTtl);
    if (!lease) return false;
    const auto on_lost = [this](const Error& error) { RecordError("lease keeper", error); };
    const auto keeper = client_.KeepLeaseAlive(lease->id, {.on_lost = on_lost});
    if (keeper) keeper_ = *keeper;
    return keeper.has_value();
  }

  // A session gives no reason, so only the time of its report can be checked.
  bool OpenSession() {
    const auto on_lost = [this] { Report("session", true, "lost"); };
    const auto session = client_.OpenSession({.ttl = kActivityTtl, .on_lost = on_lost});
    if (session) session_ = *session;
    return session.has_value();
  }

  template <typename T>
  void RecordEnd(const char* activity, const Result<T>& end) {
    if (end) return Report(activity, false, "success");
    RecordError(activity, end.error());
  }

  void RecordError(const char* activity, const Error& error) {
    if (error.code == ErrorCode::kClosed) return;
    Report(activity, error.password_rejected(), ToString(error));
  }

  void Report(const char* activity, bool denied, const std::string& detail) {
    context_.Record("report", {{"activity", activity}, {"denied", denied}, {"detail", detail}});
    ++reports_;
  }

  Context& context_;
  std::atomic<int> reports_ = 0;  // outlives the client, whose handlers use it
  Client client_;
  const Mirror mirror_;
  LeaseKeeper keeper_;
  Session session_;
};

// The lock that Activities waits for.
Lock HoldPasswordLock(const Context& context, Client& client) {
  Lock held;
  context.Retry([&] {
    auto lock = client.AcquireLock(kPasswordLock, {.ttl = kActivityTtl});
    if (lock) held = std::move(*lock);
    return lock.has_value();
  });
  return held;
}

bool SetNewPassword(const Context& context, Client& administrator) {
  AccessChange change;
  auto& user = change.users.emplace_back();
  user.name = context.Text("user");
  user.roles = {context.Text("role")};
  user.secret = context.Text("new_password");
  return administrator.ChangeAccess(change).has_value();
}

}  // namespace

void RunPasswordChange(Context& context) {
  context.Retry(
      [&] { return context.stopping() || context.Now() >= context.Duration("change_ms"); });
  Client administrator(context.WithCertificate("operator"));
  const auto started = context.Now();
  const Lock lock = HoldPasswordLock(context, administrator);
  Activities activities(context);
  if (!lock || !activities.Start()) return;
  std::this_thread::sleep_for(kStepPause);
  if (!context.Retry([&] { return SetNewPassword(context, administrator); })) return;
  context.UseNewPassword();
  context.Record("password", {{"started", started.count()}});
  activities.AwaitReports();
  Client renewed(context.WithPassword());
  const bool accepted = context.Retry([&] { return renewed.Get(kAdded).has_value(); });
  context.Record("login", {{"accepted", accepted}});
}

}  // namespace quorate::job_queue
