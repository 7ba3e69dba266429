// What the roles of the job queue share: the settings, the journal and the end of the test.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "quorate/options.h"

namespace quorate::job_queue {

using Json = nlohmann::json;
using std::chrono::milliseconds;

inline constexpr milliseconds kStepPause{250};

// Thread-safe.
class Context {
 public:
  explicit Context(Json settings) : settings_(std::move(settings)) {}

  std::string Text(const char* setting) const { return settings_.at(setting); }
  std::int64_t Number(const char* setting) const { return settings_.at(setting); }
  milliseconds Duration(const char* setting) const { return milliseconds(Number(setting)); }
  Options WithCertificate(const std::string& name = "client") const;
  Options WithPassword() const;  // the workers' current one
  void UseNewPassword() { password_changed_ = true; }

  std::chrono::microseconds Now() const;  // since the start of the history
  void Record(std::string_view kind, Json entry);

  void Stop() { stopping_ = true; }
  bool stopping() const { return stopping_; }
  // Repeats `step` until it succeeds. It gives up only a while after Stop(), when no fault is left.
  bool Retry(const std::function<bool()>& step) const;
  // Repeats `step` until Stop(), and until it has succeeded once, however slow the machine is.
  void Repeat(const std::function<bool()>& step) const;

 private:
  const Json settings_;
  std::mutex output_mutex_;
  mutable std::atomic<std::size_t> clients_ = 0;  // They take the sites in turn.
  std::atomic<bool> password_changed_ = false;
  std::atomic<bool> stopping_ = false;
};

}  // namespace quorate::job_queue
