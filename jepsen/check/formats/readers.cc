#include "jepsen/check/formats/readers.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <utility>

#include "jepsen/check/formats/json_scanner.h"
#include "jepsen/check/formats/model_operations.h"
#include "jepsen/check/history/empty_values.h"

namespace quorate::check {
namespace {

constexpr std::size_t kLookedAt = 4096;

enum class Seen { kNothing, kOwn, kEdn, kJson, kLog, kCompressed, kOther };

// Whether the first JSON object names Quorate's format. `text` may end within that object.
bool StartsWithHeader(std::string_view text) {
  const std::string padded = std::string(text) + std::string(ByteStream::kSlack, '\0');
  JsonScanner json(std::string_view(padded).substr(0, text.size()));
  if (!json.EnterObject()) return false;
  std::string_view word;
  for (bool first = true; json.NextKey(word, first);) {
    if (word == "format") return json.String(word) && word.starts_with("quorate-history");
    if (!json.Skip()) break;
  }
  return false;
}

// What the first bytes are: JSON's maps begin with {", and ours have a header; EDN begins with a
// bracket, a comment or a tag. Logs begin with anything, but name their loggers; history.txt with a
// process.
Seen Recognise(std::string_view text) {
  std::size_t at = text.starts_with("\xef\xbb\xbf") ? 3 : 0;
  at = text.find_first_not_of(" \t\r\n,", at);
  if (at == std::string_view::npos) return Seen::kNothing;
  text.remove_prefix(at);
  if (text.starts_with("\x1f\x8b") || text.starts_with("\x28\xb5\x2f\xfd")) {
    return Seen::kCompressed;
  }
  const std::size_t inner = text.find_first_not_of(" \t\r\n[", 0);
  if (inner != std::string_view::npos && text[inner] == '{') {
    const std::size_t first = text.find_first_not_of(" \t\r\n", inner + 1);
    if (first != std::string_view::npos && text[first] != '"') return Seen::kEdn;
    const bool is_event = text.contains("\"process\"") && !StartsWithHeader(text);
    return inner > 0 || is_event ? Seen::kJson : Seen::kOwn;
  }
  if (std::string_view("[(;#").find(text.front()) != std::string_view::npos) return Seen::kEdn;
  const std::string_view line = text.substr(0, text.find('\n'));
  const bool is_log = text.starts_with("INFO") || text.starts_with("WARN") ||
                      text.starts_with("DEBUG") || text.find("jepsen.") != std::string_view::npos ||
                      line.find(":invoke") != std::string_view::npos ||
                      line.find(":info") != std::string_view::npos;
  return is_log ? Seen::kLog : Seen::kOther;
}

void SkipMark(ByteStream& stream) {
  if (stream.Ahead(3) != "\xef\xbb\xbf") return;
  for (int i = 0; i < 3; ++i) stream.Get();
}

bool TakesInitialValue(const History& history) {
  switch (history.model) {
    case Model::kRegister:
    case Model::kMultiRegister:
    case Model::kKv:
    case Model::kAppend:
      return true;
    case Model::kCounter:
      return history.values.kind(history.initial) == ValueTable::Kind::kNumber;
    default:
      return false;
  }
}

void ApplyOptions(const ReadOptions& options, History& history) {
  if (options.model != Model::kUnknown) history.model = options.model;
  if (!options.initial) return;
  const std::string& text = *options.initial;
  std::int64_t number = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (text == "nil") {
    history.initial = kNil;
  } else if (error == std::errc() && stop == text.data() + text.size()) {
    history.initial = history.values.Number(number);
  } else if (text.starts_with(':') && history.format == Format::kEvents) {
    history.initial = history.values.Keyword(text);
  } else {
    history.initial = history.values.Text(text);
  }
  if (history.initial != kNil && !TakesInitialValue(history)) {
    CountCaveat(history.caveats, "--init was ignored, because the model cannot start at that value");
  }
}

ReadResult ReadAs(Seen seen, ByteStream& stream, const ReadOptions& options) {
  switch (seen) {
    case Seen::kNothing:
      return ReadError{
          ReadError::Kind::kEmpty, {}, 0, "the file is empty"};
    case Seen::kOwn:
      SkipMark(stream);
      return ReadQuorate(stream, options);
    case Seen::kEdn:
      SkipMark(stream);
      return ReadEdn(stream, options, EdnReader::Syntax::kEdn);
    case Seen::kJson:
      SkipMark(stream);
      return ReadEdn(stream, options, EdnReader::Syntax::kJson);
    case Seen::kLog:
      SkipMark(stream);
      return ReadLog(stream, options);
    case Seen::kCompressed:
      return Malformed(0, "the file is compressed: decompress it with zcat or zstdcat first");
    case Seen::kOther:
      break;
  }
  return Malformed(1,
                   "neither a history in JSON lines (jepsen/FORMAT.md), nor EDN, nor a log of "
                   "Jepsen's");
}

// A stream that fails ends early, so its error takes precedence over the reader's result.
ReadResult ReadRecognised(ByteStream& stream, const ReadOptions& options) {
  const Seen seen = Recognise(stream.Ahead(kLookedAt));
  ReadResult result = ReadAs(seen, stream, options);
  if (seen == Seen::kCompressed || stream.error().empty()) return result;
  return Malformed(0, stream.error());
}

}  // namespace

std::string ReadError::Show() const {
  return file + (line > 0 ? ':' + std::to_string(line) : "") + ": " + message;
}

ReadResult ReadStream(ByteStream& stream, const std::string& name, const ReadOptions& options) {
  ReadResult result = ReadRecognised(stream, options);
  const auto says = [&](ReadError error) {
    error.file = name;
    return error;
  };
  if (auto* error = std::get_if<ReadError>(&result)) return says(std::move(*error));
  History& history = std::get<History>(result);
  history.file = name;
  ApplyOptions(options, history);
  if (history.model == Model::kUnknown) {
    return says(Malformed(
        0, "cannot infer the model: use --model with one of " + ModelNames()));
  }
  if (auto valid = ValidateOperations(history); !valid) {
    return says(Malformed(0, std::move(valid.error())));
  }
  history.empty_differs_from_absent = FindEmptyValueUse(history).shows_difference();
  if (history.empty_differs_from_absent && !options.initial) history.initial = kNil;
  return result;
}

ReadResult ReadFile(const std::string& path, const ReadOptions& options) {
  const auto cannot = [&](const std::string& why) {
    return ReadError{ReadError::Kind::kCannotOpen, path, 0, why};
  };
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return cannot(std::string("cannot open: ") + std::strerror(errno));
  struct stat status = {};
  if (::fstat(descriptor, &status) == 0 && S_ISDIR(status.st_mode)) {
    ::close(descriptor);
    return cannot("is a directory, not a history: use --corpus for a directory");
  }
  ByteStream stream(descriptor);
  ReadResult result = ReadStream(stream, path, options);
  ::close(descriptor);
  return result;
}

}  // namespace quorate::check
