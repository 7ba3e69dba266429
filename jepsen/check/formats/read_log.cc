// Events as Jepsen prints them, one a line: in its own log, after the logger's name, among lines of
// others; and in history.txt, where there is nothing else.
//   INFO  jepsen.util - <process> :<type> :<f> <value>
#include <string_view>
#include <utility>
#include <vector>

#include "jepsen/check/formats/edn.h"
#include "jepsen/check/formats/events.h"
#include "jepsen/check/formats/log_line.h"
#include "jepsen/check/formats/readers.h"

namespace quorate::check {
namespace {

constexpr std::string_view kSpace = " \t\r";

class Log {
 public:
  explicit Log(const ReadOptions& options) : events_(options) {}

  bool Line(std::string_view text, bool ended, std::uint64_t number) {
    const LogLine line = ParseLogLine(text);
    const std::string_view event = line.message;
    Edn time;
    time.kind = line.time_ns ? Edn::Kind::kInteger : Edn::Kind::kNothing;
    time.integer = line.time_ns.value_or(0);
    if (line.hides_event) {
      events_.AddCaveat("lines that resemble operations were skipped", number);
      return true;
    }
    if (event.starts_with(":nemesis")) {
      NoteFault(event, time);
      return true;
    }
    if (!line.is_event && (event.empty() || event.front() < '0' || event.front() > '9')) {
      // Of another logger.
      return ended || text.find_first_not_of(kSpace) == std::string_view::npos ||
             Says("the line is truncated");
    }
    saw_old_ = saw_old_ || line.is_old;
    return Add(event, line.is_old, time, number);
  }

  bool Finish() { return events_.Finish(EventClock::kWall) || Says(events_.error()); }
  History Take() { return events_.Take(); }
  bool is_old() const { return saw_old_; }
  std::size_t size() const { return events_.size(); }
  const std::string& error() const { return error_; }
  std::uint64_t error_line() const { return events_.error_line(); }

 private:
  bool Says(std::string error) {
    error_ = std::move(error);
    return false;
  }

  // :nemesis :info :<f> <value>; the value may be a sentence, which is no datum.
  void NoteFault(std::string_view text, const Edn& time) {
    ByteStream stream(text);
    EdnReader reader(stream);
    std::vector<Edn> data(3);
    for (Edn& datum : data) {
      if (!reader.Next(datum)) return;
    }
    events_.Add({&data[0], &data[1], &data[2], nullptr, nullptr, &time, false}, 0);
  }

  // <process> :<type> :<f> <value>, and perhaps more: an error, a hint.
  bool Add(std::string_view text, bool is_old, const Edn& time, std::uint64_t number) {
    ByteStream stream(text);
    EdnReader reader(stream);
    std::vector<Edn> data(4);
    std::size_t count = 0;
    while (count < data.size() && reader.Next(data[count])) ++count;
    if (count >= 2 && data[1].kind != Edn::Kind::kKeyword) return true;  // a message
    if (!reader.error().empty()) return Says(reader.error());
    if (count < data.size()) {
      return Says("expected <process> :<type> :<f> <value> (the line may be truncated)");
    }
    const bool is_value = data[3].kind != Edn::Kind::kKeyword;  // else :timed-out
    if (data[1].Is("ok") && !is_value) return Says("an :ok has no value");
    const Event event{&data[0], &data[1], &data[2], &data[3], nullptr, &time, is_old && is_value};
    return events_.Add(event, number) || Says(events_.error());
  }

  EventHistory events_;
  std::string error_;
  bool saw_old_ = false;
};

}  // namespace

ReadResult ReadLog(ByteStream& stream, const ReadOptions& options) {
  Log log(options);
  std::string_view line;
  while (stream.Line(line)) {
    const std::uint64_t number = stream.line_number() - 1;
    if (!log.Line(line, stream.line_was_ended(), number)) return Malformed(number, log.error());
    if (log.size() > options.max_operations) return TooMany(number, options);
  }
  if (log.size() == 0) {
    return ReadError{ReadError::Kind::kEmpty, {}, 0, "the log has no operations"};
  }
  if (!log.Finish()) return Malformed(log.error_line(), log.error());
  History history = log.Take();
  if (log.is_old() && history.model == Model::kRegister) {
    history.initial = kNil;
    history.nil_reads_are_unknown = false;
  }
  return history;
}

}  // namespace quorate::check
