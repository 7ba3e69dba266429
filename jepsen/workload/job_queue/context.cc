#include "jepsen/workload/job_queue/context.h"

#include <iostream>
#include <thread>
#include <vector>

#include "base/json_text.h"
#include "jepsen/workload/routes.h"

namespace quorate::job_queue {

Options Context::WithCertificate(const std::string& name) const {
  const std::string folder = Text("certs") + '/';
  const Json& sites = settings_.at("sites");
  const std::string site = sites.empty() ? "" : sites[clients_++ % sites.size()].get<std::string>();
  return {.endpoints = settings_.at("endpoints").get<std::vector<std::string>>(),
          .name = "quorate-job-queue",
          .timeout = Duration("timeout_ms"),
          .dial_timeout = Duration("timeout_ms") / 2,
          .tls = {folder + "authority.crt", folder + name + ".crt", folder + name + ".key"},
          .routes = workload::SplitRoutes(site)};
}

Options Context::WithPassword() const {
  return WithCertificate(Text("device"))
      .SignIn({Text("user"), Text(password_changed_ ? "new_password" : "old_password")});
}

std::chrono::microseconds Context::Now() const {
  using std::chrono::microseconds;
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::floor<microseconds>(now) - microseconds(Number("origin_us"));
}

void Context::Record(std::string_view kind, Json entry) {
  entry["f"] = kind;
  entry["at"] = Now().count();
  const std::string line = JsonText(entry) + '\n';
  const std::lock_guard<std::mutex> guard(output_mutex_);
  std::cout << line << std::flush;
}

bool Context::Retry(const std::function<bool()>& step) const {
  for (auto since = Now(); !step(); std::this_thread::sleep_for(kStepPause)) {
    if (!stopping_) since = Now();
    if (Now() - since > Duration("patience_ms")) return false;
  }
  return true;
}

void Context::Repeat(const std::function<bool()>& step) const {
  bool succeeded = false;
  Retry([&] {
    succeeded = step() || succeeded;
    return succeeded && stopping_;
  });
}

}  // namespace quorate::job_queue
