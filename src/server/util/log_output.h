// Where the log's lines go. Only the logger's own thread ever waits for it.
#pragma once

#include <spdlog/sinks/sink.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/result.h"
#include "client/common/mutex.h"

namespace quorate::server {

// Starts with stderr. Thread-safe. It must be owned by a shared_ptr.
class LogOutput final : public spdlog::sinks::sink, public std::enable_shared_from_this<LogOutput> {
 public:
  LogOutput();

  // Opens `file` on another thread, and then writes there. Returns the reason if that has not
  // succeeded within `patience`. A late success still takes effect. The code is kInvalid if
  // the path is wrong, and kIo if another attempt may succeed.
  std::optional<storage::Error> SwitchTo(const std::string& file,
                                         std::chrono::milliseconds patience);
  // The lines that were written, or whose write has failed.
  std::uint64_t finished_lines() const { return finished_lines_; }

  void log(const spdlog::details::log_msg& line) override;
  // Each line is flushed, and is complete as it is.
  void flush() override {}
  void set_pattern(const std::string& /*pattern*/) override {}
  void set_formatter(std::unique_ptr<spdlog::formatter> /*formatter*/) override {}

 private:
  std::optional<storage::Error> Open(const std::string& file);
  void SetTarget(spdlog::sink_ptr target);

  Mutex mutex_;  // never held during I/O
  spdlog::sink_ptr target_ QUORATE_GUARDED_BY(mutex_);
  std::atomic<bool> opening_{false};
  std::atomic<std::uint64_t> finished_lines_{0};
};

}  // namespace quorate::server
