// Jepsen's and knossos' histories, and porcupine's kv logs: maps with :process, :type, :f, :value,
// in EDN or in JSON.
#include <utility>

#include "jepsen/check/formats/edn.h"
#include "jepsen/check/formats/events.h"
#include "jepsen/check/formats/readers.h"

namespace quorate::check {
namespace {

bool Add(EventHistory& events, const Edn& datum, std::uint64_t line, std::string& error) {
  if (datum.kind != Edn::Kind::kMap) {
    error = "expected an operation: {:process .. :type .. :f ..}";
    return false;
  }
  const Event event{datum.Find("process"), datum.Find("type"), datum.Find("f"),
                    datum.Find("value"),   datum.Find("key"),  datum.Find("time"),
                    false, datum.Find("index"), &datum};
  if (events.Add(event, line)) return true;
  error = events.error();
  return false;
}

}  // namespace

ReadResult ReadEdn(ByteStream& stream, const ReadOptions& options, EdnReader::Syntax syntax) {
  EdnReader edn(stream, syntax);
  EventHistory events(options);
  const int open = edn.PeekDatum();
  const std::uint64_t first_line = edn.line_number();
  const bool enclosed = open == '[' || open == '(';
  if (enclosed) edn.Open();
  Edn datum;
  std::string error;
  bool any = enclosed;
  for (;; any = true) {
    edn.PeekDatum();
    const std::uint64_t line = edn.line_number();
    if (!edn.Next(datum)) break;
    if (!Add(events, datum, line, error)) return Malformed(line, error);
    if (events.size() > options.max_operations) return TooMany(line, options);
  }
  if (!edn.error().empty()) return Malformed(edn.line_number(), edn.error());
  if (!any) return ReadError{ReadError::Kind::kEmpty, {}, 0, "the file contains only comments"};
  if (enclosed && !edn.Close(open == '[' ? ']' : ')')) {
    return Malformed(edn.line_number(), std::string("the file is truncated: the '") +
                                            static_cast<char>(open) + "' on line " +
                                            std::to_string(first_line) + " is not closed");
  }
  if (edn.PeekDatum() >= 0 || !edn.error().empty()) {
    return Malformed(edn.line_number(), "unexpected data after the end of the history");
  }
  if (!events.Finish(EventClock::kMonotonic)) return Malformed(events.error_line(), events.error());
  return events.Take();
}

}  // namespace quorate::check
