#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <thread>
#include <vector>

#include "jepsen/workload/job_queue/keys.h"
#include "jepsen/workload/job_queue/roles.h"
#include "quorate/client.h"

namespace quorate::job_queue {
namespace {

constexpr milliseconds kAuditPause{500};
constexpr milliseconds kAuditPausePerKey{5};  // keeps the load constant while the data grows

Json Describe(const std::vector<Item>& items) {
  Json described = Json::object();
  for (const Item& item : items) {
    described[item.key.substr(std::strlen(kData))] = {item.value, item.revision, item.lease};
  }
  return described;
}

class Auditor {
 public:
  explicit Auditor(Context& context)
      : context_(context),
        client_(context.WithCertificate()),
        mirror_(client_.Mirror(Range::Prefix(kData))) {}

  // Unlike a scheduler, it releases its lock even if the cluster does not answer.
  void Step() {
    const std::string holder = "auditor" + std::to_string(++steps_);
    {
      const auto lock = client_.AcquireLock(
          kAuditLock, {.ttl = context_.Duration("lock_ttl_ms"), .holder = holder});
      if (lock) RecordSnapshot(false);
      RecordMirror();
      const std::size_t keys = mirror_.Count(kWaitForever).value_or(0);
      std::this_thread::sleep_for(kAuditPause + kAuditPausePerKey * keys);
    }
    context_.Record("release", {{"lock", kAuditLock}, {"holder", holder}});
  }

  void Finish() {
    context_.Retry([this] { return IsDrained(); });
    context_.Retry([this] { return RecordSnapshot(true); });
    context_.Retry([this] { return mirror_.at().index >= audited_ && RecordMirror(); });
  }

 private:
  // While a scheduler leads, an offer with an unknown outcome may still add a job.
  bool IsDrained() {
    const auto leader = client_.Leader(kElection);
    const auto pending = client_.ScanAll(Range::Prefix(kPending));
    return leader && !leader->found && pending && pending->items.empty();
  }

  // The reads are separate, so only the snapshot makes them agree.
  bool RecordSnapshot(bool is_final) {
    const auto snapshot = client_.Snapshot(kStrong);
    if (!snapshot) return false;
    Json items = Json::object();
    for (const char* prefix : {kAdded, kPending, kClaims, kDone, kCompleted}) {
      const auto page = snapshot->ScanAll(Range::Prefix(prefix));
      if (!page) return false;
      items.update(Describe(page->items));
    }
    audited_ = snapshot->revision();
    context_.Record("audit", {{"revision", audited_}, {"items", items}, {"final", is_final}});
    return true;
  }

  bool RecordMirror() {
    const Token at = mirror_.at();
    const Result<std::vector<Item>> items = mirror_.ReadAll(kWaitForever);
    if (!at || !items || mirror_.at().index != at.index) return false;
    const auto stored = client_.ScanAll(Range::Prefix(kData), {.level = AsOf(at)});
    if (!stored) return false;
    context_.Record(
        "mirror",
        {{"revision", at.index}, {"items", Describe(*items)}, {"stored", Describe(stored->items)}});
    return true;
  }

  Context& context_;
  Client client_;
  const Mirror mirror_;
  int steps_ = 0;
  std::uint64_t audited_ = 0;
};

}  // namespace

void RunAuditor(const std::stop_token& stop, Context& context) {
  Auditor auditor(context);
  while (!stop.stop_requested()) auditor.Step();
  auditor.Finish();
}

}  // namespace quorate::job_queue
