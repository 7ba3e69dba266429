// Events as Jepsen prints them, one a line: in its own log, after the logger's name, among lines of
// others; and in history.txt, where there is nothing else.
//   INFO  jepsen.util - <process> :<type> :<f> <value>
#include <string_view>
#include <utility>
#include <vector>

#include "jepsen/check/formats/edn.h"
#include "jepsen/check/formats/events.h"
#include "jepsen/check/formats/readers.h"

namespace quorate::check {
namespace {

constexpr std::string_view kLogger = "jepsen.util";
constexpr std::string_view kSpace = " \t\r";
// Of 2014, as its etcd tests were kept: a :fail of a cas says that it compared unequal.
constexpr std::string_view kOldMark = " - ";

class Log {
 public:
  explicit Log(const ReadOptions& options) : events_(options) {}

  bool Line(std::string_view line, bool ended, std::uint64_t number) {
    const std::size_t logger = line.find(kLogger);
    std::string_view event = line;
    bool is_old = false;
    if (logger != std::string_view::npos) {
      event.remove_prefix(logger + kLogger.size());
      is_old = event.starts_with(kOldMark);
      event.remove_prefix(std::min(event.find_first_not_of(" \t:-"), event.size()));
      // The colon of a name is no separator.
      if (event.data() > line.data() && event.data()[-1] == ':') return true;
    }
    const bool is_fault = event.starts_with(":nemesis");
    if (is_fault) NoteFault(event);
    if (event.empty() || event.front() < '0' || event.front() > '9') {
      // Of another logger, or of the nemesis.
      return ended || is_fault ||
             line.find_first_not_of(kSpace) == std::string_view::npos ||
             Says("the line is truncated");
    }
    saw_old_ = saw_old_ || is_old;
    return Add(event, is_old, number);
  }

  bool Finish() { return events_.Finish() || Says(events_.error()); }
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
  void NoteFault(std::string_view text) {
    ByteStream stream(text);
    EdnReader reader(stream);
    std::vector<Edn> data(3);
    for (Edn& datum : data) {
      if (!reader.Next(datum)) return;
    }
    events_.Add({&data[0], &data[1], &data[2], nullptr, nullptr, nullptr, false}, 0);
  }

  // <process> :<type> :<f> <value>, and perhaps more: an error, a hint.
  bool Add(std::string_view text, bool is_old, std::uint64_t number) {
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
    const Event event{&data[0], &data[1], &data[2], &data[3], nullptr, nullptr, is_old && is_value};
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
