#include "src/server/util/log_output.h"

#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <cerrno>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "src/server/util/worker.h"

namespace quorate::server {

LogOutput::LogOutput() {
  SetTarget(std::make_shared<spdlog::sinks::stderr_sink_mt>());
}

std::optional<storage::Error> LogOutput::SwitchTo(const std::string& file,
                                                  std::chrono::milliseconds patience) {
  if (opening_.exchange(true)) {
    return storage::Error{storage::ErrorCode::kIo,
                          "an earlier attempt to open " + file + " is still blocked"};
  }
  struct Attempt {
    std::mutex mutex;
    std::condition_variable ended;
    bool done = false;
    std::optional<storage::Error> error;
  };
  const auto attempt = std::make_shared<Attempt>();
  StartThread("open log", [self = shared_from_this(), file, attempt] {
    std::optional<storage::Error> error = self->Open(file);
    self->opening_ = false;
    const std::lock_guard lock(attempt->mutex);
    attempt->error = std::move(error);
    attempt->done = true;
    attempt->ended.notify_one();
  }).detach();
  std::unique_lock lock(attempt->mutex);
  if (attempt->ended.wait_for(lock, patience, [&] { return attempt->done; })) return attempt->error;
  return storage::Error{storage::ErrorCode::kIo,
                        file + " has not opened yet, and will be used once it does"};
}

std::optional<storage::Error> LogOutput::Open(const std::string& file) {
  try {
    SetTarget(std::make_shared<spdlog::sinks::basic_file_sink_mt>(file));
  } catch (const spdlog::spdlog_ex& error) {
    // The exception has only a text, but spdlog throws it directly after the call that failed.
    const bool temporary = errno == ENOSPC || errno == EDQUOT || errno == ENFILE || errno == EIO;
    return storage::Error{temporary ? storage::ErrorCode::kIo : storage::ErrorCode::kInvalid,
                          error.what()};
  }
  return std::nullopt;
}

// The previous file is closed after the lock has been released.
void LogOutput::SetTarget(spdlog::sink_ptr target) {
  target->set_pattern("%v");
  const MutexLock lock(mutex_);
  target_.swap(target);
}

void LogOutput::log(const spdlog::details::log_msg& line) {
  spdlog::sink_ptr target;
  {
    const MutexLock lock(mutex_);
    target = target_;
  }
  try {
    target->log(line);
    target->flush();
  } catch (const spdlog::spdlog_ex&) {
    ++finished_lines_;
    throw;
  }
  ++finished_lines_;
}

}  // namespace quorate::server
