// Reloads the configuration of a running server on SIGHUP.
#pragma once

#include <map>
#include <string>

#include "src/server/config/options.h"

namespace quorate::server {

class CertificateWatcher;
class Exposure;
class Loop;
class PreferredLeaderMonitor;
class SlowLeaderMonitor;

// Runs on the event loop thread, and reads the configuration file on a worker. Its dependencies
// must outlive it, and it must outlive the loop's workers.
class ConfigReloader {
 public:
  struct Deps {
    const ServerOptions& options;  // the options at startup
    const Exposure& exposure;
    Loop& loop;
    Logger& log;
    CertificateWatcher& certificates;
    Service& service;
    SlowLeaderMonitor& slow_leader;
    PreferredLeaderMonitor& preferred_leader;
    Tracer* tracer = nullptr;  // null if tracing is off
  };
  explicit ConfigReloader(const Deps& deps) : deps_(deps), settings_(deps.options.settings) {}

  // Reopens the log file, reloads the TLS files, and applies the settings that can change at run
  // time. Other changed settings are logged and need a restart. A configuration that is invalid,
  // or would open a port at the next start, is logged and leaves all settings unchanged.
  void Reload();

  // The values in effect, by flag name.
  const std::map<std::string, std::string>& settings() const { return settings_; }

 private:
  void ReopenLogFile();
  void ReloadOptions();
  Validation<> ValidateReloaded(const storage::Result<ServerOptions>& reloaded) const;
  void RecordChanges(const std::map<std::string, std::string>& reloaded);
  void Apply(const ServerOptions& reloaded);

  const Deps deps_;
  std::map<std::string, std::string> settings_;
};

}  // namespace quorate::server
