#include "src/server/util/logger.h"

#include <spdlog/async_logger.h>
#include <spdlog/details/thread_pool.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include <chrono>
#include <ctime>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json_text.h"
#include "src/format/escape.h"
#include "src/server/util/log_output.h"

namespace quorate::server {
namespace {

constexpr std::size_t kQueuedLines = 4096;
constexpr std::size_t kRecentLines = 500;
constexpr const char* kLine = "%v";  // Log() makes all of it
constexpr std::chrono::seconds kOneSecond{1};

std::string Quoted(std::string_view text) {
  return JsonText(nlohmann::json(text));
}

// "2026-11-23T16:10:00.123Z"
std::string Timestamp(std::chrono::microseconds since) {
  const auto millis = std::chrono::duration_cast<std::chrono::milliseconds>(since).count() % 1000;
  const std::time_t seconds = std::chrono::duration_cast<std::chrono::seconds>(since).count();
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", utc.tm_year + 1900,
                     utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec, millis);
}

std::string JsonValue(const Field& field) {
  return std::visit(
      [](const auto& value) -> std::string {
        if constexpr (std::is_same_v<std::decay_t<decltype(value)>, std::string_view>) {
          return Quoted(value);
        } else {
          return JsonText(nlohmann::json(value));
        }
      },
      field.value);
}

// As it is if that cannot be misread, else quoted: a value with a line break must not look like a
// line of its own.
std::string TextValue(const Field& field) {
  const auto* text = std::get_if<std::string_view>(&field.value);
  if (text == nullptr) return JsonValue(field);
  const bool plain = !text->empty() && std::all_of(text->begin(), text->end(), [](unsigned char c) {
    return c > ' ' && c < 0x7f && c != '"' && c != '=' && c != '\\';
  });
  if (plain) return std::string(*text);
  std::string quoted = "\"";
  for (const char c : Escape(*text)) {
    if (c == '"') quoted += '\\';
    quoted += c;
  }
  return quoted + '"';
}

void AppendField(std::string& line, const Field& field, bool json) {
  line += json ? "," + Quoted(field.key) + ":" + JsonValue(field)
               : fmt::format(" {}={}", Escape(field.key), TextValue(field));
}

// tools/trace/log_line.cc parses these fields from the end of the line.
void AppendMark(std::string& line, raft::Duration uptime, std::chrono::milliseconds step,
                bool json) {
  AppendField(line, {"run", RunId()}, json);
  AppendField(line, {"uptime_ms", uptime.count() / 1000}, json);
  if (step.count() != 0) AppendField(line, {"clock_step_ms", step.count()}, json);
}

}  // namespace

Logger::Logger(LogFormat format, spdlog::level::level_enum level, raft::NodeId node)
    : format_(format),
      node_(node),
      threads_(std::make_shared<spdlog::details::thread_pool>(kQueuedLines, 1)),
      recent_(std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(kRecentLines)),
      output_(std::make_shared<LogOutput>()) {
  logger_ = std::make_shared<spdlog::async_logger>("quorated", output_, threads_,
                                                   spdlog::async_overflow_policy::overrun_oldest);
  logger_->set_level(level);
  recent_->set_pattern(kLine);
  mark_due_ = true;
}

Logger::Logger(LogFormat format, spdlog::level::level_enum level, raft::NodeId node,
               spdlog::sink_ptr sink)
    : format_(format), node_(node) {
  logger_ = std::make_shared<spdlog::logger>("quorated", std::move(sink));
  logger_->set_pattern(kLine);
  logger_->set_level(level);
}

// The thread ends first, because the thread sanitizer cannot see it release the logger in libspdlog.
Logger::~Logger() {
  threads_.reset();
  logger_.reset();
}

std::optional<storage::Error> Logger::WriteTo(const std::string& file,
                                           std::chrono::milliseconds patience) {
  auto error = output_->SwitchTo(file, patience);
  ++files_;
  mark_due_ = true;
  return error;
}

std::string Logger::Recent() const {
  std::string text;
  if (recent_ == nullptr) return text;
  for (const std::string& line : recent_->last_formatted()) text += line;
  return text;
}

void Logger::Debug(std::string_view message, Fields fields) const {
  Log(spdlog::level::debug, message, fields);
}
void Logger::Info(std::string_view message, Fields fields) const {
  Log(spdlog::level::info, message, fields);
}
void Logger::Warn(std::string_view message, Fields fields) const {
  Log(spdlog::level::warn, message, fields);
}
void Logger::Warn(std::string_view message, std::span<const Field> fields) const {
  Log(spdlog::level::warn, message, fields);
}
void Logger::Error(std::string_view message, Fields fields) const {
  Log(spdlog::level::err, message, fields);
}

void Logger::LogWithMark(spdlog::level::level_enum level, std::string_view message,
                         Fields fields) const {
  Log(level, message, fields, /*with_mark=*/true);
}

bool Logger::Flush() const {
  if (threads_ == nullptr) {
    logger_->flush();
    return true;
  }
  const std::uint64_t logged = lines_;
  const auto give_up = std::chrono::steady_clock::now() + kOneSecond;
  while (output_->finished_lines() + threads_->overrun_counter() < logged) {
    if (std::chrono::steady_clock::now() >= give_up) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

void Logger::Log(spdlog::level::level_enum level, std::string_view message,
                 std::span<const Field> fields, bool with_mark) const {
  if (!logger_->should_log(level)) return;
  const std::lock_guard lock(order_mutex_);
  const ClockReading now = ReadClocks();
  const std::string time = Timestamp(now.wall);
  const auto name = spdlog::level::to_string_view(level);
  const raft::Term term = term_.load(std::memory_order_relaxed);
  std::string line;
  const bool json = format_.load(std::memory_order_relaxed) == LogFormat::kJson;
  if (json) {
    line = fmt::format(R"({{"time":"{}","level":"{}","node":{},"term":{},"message":{})", time,
                       std::string_view(name.data(), name.size()), node_, term, Quoted(message));
  } else {
    line = fmt::format("{} {:<7} node={} term={} {}", time,
                       std::string_view(name.data(), name.size()), node_, term, Escape(message));
  }
  for (const Field& field : fields) AppendField(line, field, json);
  const std::chrono::milliseconds step = steps_.StepAt(now);
  if (mark_due_.exchange(false) || with_mark || step.count() != 0) {
    AppendMark(line, now.uptime, step, json);
  }
  if (json) line += "}";
  if (!with_mark) ++ordinary_lines_;
  const spdlog::string_view_t text(line.data(), line.size());
  if (recent_ != nullptr) recent_->log(spdlog::details::log_msg("", level, text));
  ++lines_;
  logger_->log(level, text);
}

bool LogLimit::Allow(raft::Time now, std::uint64_t& left_out) {
  if (now - window_start_ >= kOneSecond) {
    window_start_ = now;
    in_window_ = 0;
  }
  if (in_window_ >= burst_) {
    ++left_out_;
    return false;
  }
  ++in_window_;
  left_out = std::exchange(left_out_, 0);
  return true;
}

}  // namespace quorate::server
