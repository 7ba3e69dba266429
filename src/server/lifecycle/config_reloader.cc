#include "src/server/lifecycle/config_reloader.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>

#include "src/server/config/exposure.h"
#include "src/server/leader_transfer/preferred_leader_monitor.h"
#include "src/server/leader_transfer/slow_leader_monitor.h"
#include "src/server/lifecycle/certificate_watcher.h"
#include "src/server/net/loop.h"
#include "src/server/tracing/tracer.h"

namespace quorate::server {
namespace {

// The flags that Apply() changes. The others are fixed at startup, or other nodes rely on them.
const std::set<std::string_view> kReloadableFlags = {
    "hand-over-when-slow", "leader-priority", "log-level",   "log-format",
    "max-connections",     "slow-request",    "trace-sample"};

}  // namespace

void ConfigReloader::Reload() {
  ReopenLogFile();
  deps_.certificates.Reload();
  ReloadOptions();
}

void ConfigReloader::ReopenLogFile() {
  if (deps_.options.log_file.empty()) return;
  constexpr std::chrono::milliseconds kMaxLoopDelay{100};
  const auto error = deps_.log.WriteTo(deps_.options.log_file, kMaxLoopDelay);
  if (error)
    deps_.log.Error("SIGHUP: cannot reopen the log file, keeping the old one",
                    {{"reason", error->message}});
}

// Reading the file may block, so a worker does it.
void ConfigReloader::ReloadOptions() {
  if (!deps_.options.reload) return;
  const auto reloaded = std::make_shared<storage::Result<ServerOptions>>();
  deps_.loop.RunOn(
      WorkerQueue::kRead, [this, reloaded] { *reloaded = deps_.options.reload(); },
      [this, reloaded] {
        const auto valid = ValidateReloaded(*reloaded);
        if (valid) return Apply(**reloaded);
        deps_.log.Error("SIGHUP: invalid configuration, keeping the current settings",
                        {{"reason", valid.error()}});
      });
}

Validation<> ConfigReloader::ValidateReloaded(
    const storage::Result<ServerOptions>& reloaded) const {
  if (!reloaded) return std::unexpected(reloaded.error().message);
  return deps_.exposure.After(*reloaded).Validate();
}

// Logs every difference, and updates settings_ for the reloadable flags.
void ConfigReloader::RecordChanges(const std::map<std::string, std::string>& reloaded) {
  const Logger& log = deps_.log;
  bool changed = false;
  for (const auto& [flag, value] : reloaded) {
    std::string& current = settings_[flag];
    if (value == current) continue;
    changed = true;
    if (kReloadableFlags.contains(flag)) {
      log.Info("SIGHUP: setting changed", {{"flag", flag}, {"from", current}, {"to", value}});
      current = value;
    } else {
      log.Warn("SIGHUP: setting requires a restart to take effect",
               {{"flag", flag}, {"now", current}, {"next", value}});
    }
  }
  if (!changed) {
    log.Info(
        "SIGHUP: no settings changed (only the --config file is reloaded, not flags or environment "
        "variables)");
  }
}

void ConfigReloader::Apply(const ServerOptions& reloaded) {
  // The result of a reload is logged at every configured level.
  deps_.log.SetLevel(std::min(deps_.log.level(), spdlog::level::info));
  RecordChanges(reloaded.settings);
  deps_.log.SetLevel(reloaded.log_level);
  deps_.log.SetFormat(reloaded.log_format);
  ServiceLimits limits = deps_.options.service;
  limits.max_connections = reloaded.service.max_connections;
  limits.slow_request = reloaded.service.slow_request;
  deps_.service.SetLimits(limits);
  if (deps_.tracer != nullptr) deps_.tracer->SetSampleRate(reloaded.traces.sample);
  deps_.slow_leader.EnableTransfer(reloaded.transfer_leader_when_slow);
  deps_.preferred_leader.SetPriority(reloaded.leader_priority);
}

}  // namespace quorate::server
