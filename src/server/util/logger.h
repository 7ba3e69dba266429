// Log lines with fields: as text for people, or one JSON object a line.
#pragma once

#include <spdlog/logger.h>

#include <atomic>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "base/result.h"
#include "raft/types.h"
#include "src/server/util/log_clock.h"

namespace spdlog::details {
class thread_pool;
}
namespace spdlog::sinks {
template <typename Mutex>
class ringbuffer_sink;
}  // namespace spdlog::sinks

namespace quorate::server {

class LogOutput;

enum class LogFormat { kText, kJson };

struct Field {
  Field(std::string_view name, std::string_view text) : key(name), value(text) {}
  Field(std::string_view name, const char* text) : key(name), value(std::string_view(text)) {}
  Field(std::string_view name, const std::string& text)
      : key(name), value(std::string_view(text)) {}
  Field(std::string_view name, bool flag) : key(name), value(flag) {}
  Field(std::string_view name, double number) : key(name), value(number) {}
  template <std::unsigned_integral T>
  Field(std::string_view name, T number) : key(name), value(std::uint64_t{number}) {}
  template <std::signed_integral T>
  Field(std::string_view name, T number) : key(name), value(std::int64_t{number}) {}

  std::string_view key;
  std::variant<std::string_view, std::uint64_t, std::int64_t, double, bool> value;
};

// Every line carries the time (UTC), level, node and term. Lines are written to stderr by a thread
// of their own: a reader that stops reading costs lines (the oldest), never a heartbeat.
// The first line of a process or file, and the first after the wall clock was set, end with a mark
// (log_clock.h). Thread-safe.
class Logger {
 public:
  using Fields = std::initializer_list<Field>;

  Logger(LogFormat format, spdlog::level::level_enum level, raft::NodeId node);
  // For tests: writes to `sink` at once.
  Logger(LogFormat format, spdlog::level::level_enum level, raft::NodeId node,
         spdlog::sink_ptr sink);
  ~Logger();
  Logger(const Logger&) = delete;
  Logger& operator=(const Logger&) = delete;

  spdlog::level::level_enum level() const { return logger_->level(); }
  void SetLevel(spdlog::level::level_enum level) { logger_->set_level(level); }
  void SetFormat(LogFormat format) { format_.store(format, std::memory_order_relaxed); }
  // Instead of stderr. Opens the file anew each time, for whoever has moved it away. Returns why it
  // cannot within `patience`: then all stays as it was.
  std::optional<storage::Error> WriteTo(const std::string& file,
                                     std::chrono::milliseconds patience = std::chrono::seconds(30));
  // The last lines written, some hundreds.
  std::string Recent() const;
  void SetTerm(raft::Term term) { term_.store(term, std::memory_order_relaxed); }
  bool debugging() const { return logger_->should_log(spdlog::level::debug); }

  void Debug(std::string_view message, Fields fields = {}) const;
  void Info(std::string_view message, Fields fields = {}) const;
  [[gnu::cold]] void Warn(std::string_view message, Fields fields = {}) const;
  [[gnu::cold]] void Warn(std::string_view message, std::span<const Field> fields) const;
  [[gnu::cold]] void Error(std::string_view message, Fields fields = {}) const;
  // Logs a line that ends with a mark.
  void LogWithMark(spdlog::level::level_enum level, std::string_view message, Fields fields) const;
  // How many lines were logged other than with LogWithMark(), and how often a file was opened.
  std::uint64_t ordinary_lines() const { return ordinary_lines_; }
  std::uint64_t files() const { return files_; }
  // Waits until what was logged is written: before the process ends. Returns false if the output
  // has been blocked for a second. The destructor would then block too.
  bool Flush() const;

 private:
  void Log(spdlog::level::level_enum level, std::string_view message,
           std::span<const Field> fields, bool with_mark = false) const;

  std::atomic<LogFormat> format_;
  const raft::NodeId node_;
  std::atomic<raft::Term> term_{0};
  std::shared_ptr<spdlog::details::thread_pool> threads_;
  // Null where a test has given a sink.
  std::shared_ptr<spdlog::sinks::ringbuffer_sink<std::mutex>> recent_;
  std::shared_ptr<LogOutput> output_;
  mutable std::atomic<std::uint64_t> lines_{0};
  mutable std::atomic<std::uint64_t> ordinary_lines_{0};
  std::atomic<std::uint64_t> files_{0};
  mutable std::atomic<bool> mark_due_{false};
  // Held from reading the clocks until the line is queued, so that lines keep the order of their
  // times. It guards `steps_`.
  mutable std::mutex order_mutex_;
  mutable ClockStepDetector steps_;
  std::shared_ptr<spdlog::logger> logger_;
};

// At most `burst` lines a second; what was left out is counted. For the loop's thread.
class LogLimit {
 public:
  explicit LogLimit(int burst) : burst_(burst) {}
  // Nothing: stay silent. Otherwise how many were left out since the last line.
  bool Allow(raft::Time now, std::uint64_t& left_out);

 private:
  const int burst_;
  raft::Time window_start_{-1'000'000};
  int in_window_ = 0;
  std::uint64_t left_out_ = 0;
};

}  // namespace quorate::server
