#include <functional>
#include <optional>
#include <string>
#include <thread>

#include "jepsen/workload/job_queue/keys.h"
#include "jepsen/workload/job_queue/roles.h"
#include "quorate/client.h"

namespace quorate::job_queue {
namespace {

constexpr milliseconds kFirstTtl{1'000};
constexpr milliseconds kRenewedTtl{120'000};

// Both call `touch` between their read and their write, and return whether they wrote.

bool RewriteWithUpdate(Client& client, const std::string& key, const std::function<bool()>& touch) {
  const auto reply = client.Update(key, [&](const std::optional<std::string>& value) {
    return value && touch() ? NewValue("rewritten") : NewValue::Abort();
  });
  return reply && reply->changed;
}

bool RewriteWithTransact(Client& client, const std::string& key,
                         const std::function<bool()>& touch) {
  const auto reply = client.Transact([&](Txn& txn) {
    if (txn.Get(key) && touch()) txn.Put(key, "rewritten", {.keep_expiry = true});
  });
  return reply && reply->committed;
}

class Renewer {
 public:
  explicit Renewer(Context& context)
      : context_(context),
        writer_(context.WithCertificate()),
        toucher_(context.WithCertificate()) {}

  // Returns whether the race took place and its result was recorded.
  bool Race(const char* name, decltype(&RewriteWithUpdate) rewrite) {
    const std::string key = kRenewed + std::to_string(++races_);
    const auto started = context_.Now();
    if (!writer_.Put(key, "new", {.ttl = kFirstTtl})) return false;
    if (!rewrite(writer_, key, [&] { return Touch(key); })) return false;
    std::this_thread::sleep_for(kFirstTtl + 2 * kStepPause);
    const auto got = writer_.Get(key);
    if (!got || context_.Now() - started >= kRenewedTtl) return false;
    context_.Record(
        "renewed",
        {{"key", key}, {"by", name}, {"found", got->found}, {"expires", got->ttl.has_value()}});
    return true;
  }

 private:
  bool Touch(const std::string& key) {
    const auto touched = toucher_.Touch(key, kRenewedTtl);
    return touched && touched->found == Found::kYes;
  }

  Context& context_;
  Client writer_;
  Client toucher_;
  int races_ = 0;
};

}  // namespace

void RunRenewer(Context& context) {
  Renewer renewer(context);
  context.Repeat([&] {
    return context.Retry([&] { return renewer.Race("Update", RewriteWithUpdate); }) &&
           context.Retry([&] { return renewer.Race("Transact", RewriteWithTransact); });
  });
}

}  // namespace quorate::job_queue
