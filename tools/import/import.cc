// import: many records from a file or a pipe.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/common/shell_word.h"
#include "tools/common/bulk_writer.h"
#include "tools/common/command.h"
#include "tools/import/detection.h"
#include "tools/import/report.h"
#include "tools/common/output.h"
#include "tools/common/progress.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

constexpr std::string_view kAuto = "auto";

struct ImportArguments {
  std::string file;
  std::string format{kAuto};
  std::string prefix;
  std::string separator;
  bool dry_run = false;
  bool omit_attached = true;
};

class InputFile {
 public:
  explicit InputFile(const std::string& name)
      : descriptor_(name == "-" ? STDIN_FILENO : ::open(name.c_str(), O_RDONLY | O_CLOEXEC)),
        error_(descriptor_ < 0 ? errno : 0) {}
  ~InputFile() {
    if (descriptor_ > STDIN_FILENO) ::close(descriptor_);
  }
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;

  int descriptor() const { return descriptor_; }
  int error() const { return error_; }  // errno of opening it
  std::uint64_t size() const {
    struct stat info = {};
    const bool regular = ::fstat(descriptor_, &info) == 0 && S_ISREG(info.st_mode);
    return regular ? static_cast<std::uint64_t>(info.st_size) : 0;
  }

 private:
  int descriptor_;
  int error_;
};

// Holds the first records back until so many of them have made sense: what a small file has wrong
// is known before anything is written.
class Vestibule {
 public:
  explicit Vestibule(std::function<bool(Record)> behind) : behind_(std::move(behind)) {}

  bool Take(Record record) {
    if (open_) return behind_(std::move(record));
    bytes_ += record.key.size() + record.value.size();
    waiting_.push_back(std::move(record));
    return (waiting_.size() < kRecords && bytes_ < kBytes) || Open();
  }
  // From now on nothing waits. False: no more are wanted.
  bool Open() {
    open_ = true;
    for (Record& record : std::exchange(waiting_, {})) {
      if (!behind_(std::move(record))) return false;
    }
    return true;
  }
  bool open() const { return open_; }

 private:
  static constexpr std::size_t kRecords = 10'000;
  static constexpr std::size_t kBytes = std::size_t{4} << 20;

  std::function<bool(Record)> behind_;
  std::vector<Record> waiting_;
  std::size_t bytes_ = 0;
  bool open_ = false;
};

std::string NameOfInput(const std::string& argument) {
  return argument == "-" ? "stdin" : argument;
}

// The same import with a decompressor in front of it.
std::string DecompressingCommand(const Compression& packed, const ImportArguments& arguments) {
  std::string command(packed.decompress_command);
  const std::string& file = arguments.file;
  if (file != "-") command += " " + ShellWord(file.starts_with('-') ? "./" + file : file);
  command += " | quorate import -";
  if (arguments.format != kAuto) command += " --format " + arguments.format;
  if (!arguments.prefix.empty()) command += " " + ShellKeyOption("--prefix", arguments.prefix);
  if (!arguments.separator.empty()) command += " --separator " + ShellWord(arguments.separator);
  if (!arguments.omit_attached) command += " --omit-attached=false";
  if (arguments.dry_run) command += " --dry-run";
  return command;
}

// What is wrong with the file itself; nothing: go on.
std::optional<std::string> ComplaintOf(const Settings& settings, Source& source,
                                       const ImportArguments& arguments) {
  const Source::Head head = source.LookAhead();
  const std::string file = NameOfInput(arguments.file);
  if (const Compression* packed = source.compression()) {
    return file + " is compressed with " + std::string(packed->name) +
           (packed->name == "zip" ? " (if it is a spreadsheet, save it as CSV): " : ": ") +
           DecompressingCommand(*packed, arguments) + settings.ConnectionWords();
  }
  if (const auto foreign = DescribeUnsupportedFormat(head.text)) return file + " " + *foreign;
  if (!source.encoding_error().empty()) return file + " " + source.encoding_error();
  if (!head.complete || source.error() != 0) return std::nullopt;
  if (const auto valid = ValidateWholeInput(head.text); !valid) return file + " " + valid.error();
  return std::nullopt;
}

class Import {
 public:
  Import(const Settings& settings, const ImportArguments& arguments)
      : settings_(settings), arguments_(arguments), file_(arguments.file) {}

  ExitCode Run(Interrupt& interrupt);

 private:
  FormatOptions Options() const;
  bool Begin();
  bool Write(Record record);
  bool Show(const Record& record);
  void TellDoubt();
  ExitCode Finish(bool interrupted);

  const Settings& settings_;
  const ImportArguments& arguments_;
  InputFile file_;
  Vestibule vestibule_{[this](Record record) { return Write(std::move(record)); }};
  RecordSink intake_{[this](Record record) { return source_.intact() && vestibule_.Take(std::move(record)); },
                     arguments_.omit_attached};
  Source source_{file_.descriptor(), [this] { vestibule_.Open(); }};
  const Format* format_ = nullptr;
  bool doubt_told_ = false;
  std::uint64_t added_ = 0;
  BulkClient client_ = settings_.bulk_client();
  Progress progress_{"importing", file_.size(), settings_.verbose};
  BulkWriter writer_{client_, progress_};
};

FormatOptions Import::Options() const {
  return {.separator = arguments_.separator.empty() ? '\0' : arguments_.separator[0],
          .guessed = arguments_.format == kAuto};
}

// False: there is nothing to read, or nothing that can be.
bool Import::Begin() {
  format_ = FindFormat(arguments_.format);
  if (const auto complaint = ComplaintOf(settings_, source_, arguments_)) {
    intake_.Fail(0, *complaint);
    return false;
  }
  const Source::Head head = source_.LookAhead();
  if (head.complete && head.text.find_first_not_of(" \t\r\n") == std::string_view::npos) return false;
  if (format_ != nullptr) return true;
  const auto detected = DetectFormat(head, arguments_.file, Options());
  if (!detected) {
    intake_.Fail(0, NameOfInput(arguments_.file) + " " + detected.error());
    return false;
  }
  if (IsOneOf(detected->format->name, {"env", "properties", "lines", "tsv"}) &&
      !arguments_.separator.empty() && IsTableWith(head, arguments_.separator)) {
    intake_.Fail(0, NameOfInput(arguments_.file) + " was detected as " + detected->description +
                        ", which ignores --separator: add --format csv, or --format " +
                        std::string(detected->format->name));
    return false;
  }
  format_ = detected->format;
  if ((format_ == &kEnvFormat || format_ == &kPropertiesFormat) && LooksLikeScanOutput(head)) {
    intake_.Warn(0, "each line has a tab: use --format lines if this file is an export");
  }
  if (!settings_.json) {
    std::cerr << NameOfInput(arguments_.file) << " was detected as " << detected->description << " (--format "
              << format_->name << ")\n";
  }
  return true;
}

void Import::TellDoubt() {
  if (intake_.warning().empty() || (settings_.json && !arguments_.dry_run) || std::exchange(doubt_told_, true)) return;
  progress_.Clear();
  PrintError(intake_.warning());
}

bool Import::Write(Record record) {
  TellDoubt();
  record.key.insert(0, arguments_.prefix);
  if (arguments_.dry_run) return Show(record);
  if (!writer_.Add(std::move(record))) return false;
  if (++added_ % 64 == 0) progress_.Update(writer_.result().written, source_.bytes_read());
  return true;
}

bool Import::Show(const Record& record) {
  constexpr std::uint64_t kShown = 20;
  if (added_++ >= kShown) return true;
  std::cout << Escape(record.key) << '\t' << Escape(record.value);
  if (record.ttl.count() > 0) std::cout << kLinesTtl << record.ttl.count();
  std::cout << '\n';
  return true;
}

ExitCode Import::Run(Interrupt& interrupt) {
  if (file_.descriptor() < 0) {
    PrintError("cannot read " + arguments_.file + ": " + std::strerror(file_.error()));
    return kExitUsage;
  }
  // A read of stdin may never return: the second Ctrl-C ends that.
  interrupt.SetHandler([this] { writer_.Stop(); });
  if (Begin()) {
    format_->read(source_, intake_, Options());
    if (!source_.encoding_error().empty()) {
      intake_.ReplaceFailure(NameOfInput(arguments_.file) + " " + source_.encoding_error());
    }
  }
  if (intake_.failure().empty() && source_.error() == 0 && intake_.accepted() + intake_.skipped() == 0) {
    intake_.Warn(0, NameOfInput(arguments_.file) + " has no records to import: if that is unexpected, check the command that produced it");
  }
  if (intake_.failure().empty() && !vestibule_.open()) vestibule_.Open();
  TellDoubt();
  writer_.Finish();
  progress_.Clear();
  interrupt.SetHandler(nullptr);
  return Finish(interrupt.raised());
}

ExitCode Import::Finish(bool interrupted) {
  const bool nothing = !intake_.failure().empty() && !vestibule_.open();
  if (!intake_.failure().empty()) {
    PrintError(intake_.failure() + (nothing ? "; no records were written" : ""));
  }
  if (source_.error() != 0) {
    PrintError("cannot continue reading " + arguments_.file + ": " + std::strerror(source_.error()));
  }
  const ImportReport report = {.result = writer_.result(),
                               .sink = intake_,
                               .source = source_,
                               .format = format_ == nullptr ? "" : format_->name,
                               .seconds = progress_.seconds(),
                               .interrupted = interrupted};
  if (const std::string cut = TruncationWarning(report); !cut.empty()) PrintError("warning: " + cut);
  if (arguments_.dry_run) {
    std::cout.flush();
    if (!nothing)
      std::cerr << Grouped(added_) << (added_ == 1 ? " record" : " records")
                << "; no records were written\n";
    PrintProblems(intake_);
  } else if (settings_.json) {
    PrintJsonReport(settings_, report);
  } else if (!nothing) {
    PrintReport(report);
  }
  if (nothing) return kExitUsage;
  return source_.error() != 0 ? kExitOther : ExitCodeOf(report);
}

std::vector<std::string> FormatNames() {
  std::vector<std::string> names{std::string(kAuto)};
  for (const Format& format : Formats()) names.emplace_back(format.name);
  return names;
}

std::string AboutFormats() {
  std::string text = "auto: detect the format from the file name and the first records, and report it on stderr";
  for (const Format& format : Formats()) {
    text += "\n" + std::string(format.name) + ": " + std::string(format.description);
  }
  return text;
}

}  // namespace

Command AddImport(Syntax app) {
  auto arguments = std::make_shared<ImportArguments>();
  Syntax import = app.Subcommand("import", "Import keys and values from a file or stdin");
  import.Option("file", arguments->file, "Input file, or - for stdin").Required().NotInConfig();
  import.Option("--format", arguments->format, AboutFormats()).OneOf(FormatNames()).ShowDefault();
  import.Option("--prefix", arguments->prefix, "Add this prefix to every key").NotInConfig();
  import
      .Option("--separator", arguments->separator, "CSV cell separator, for input where it is ambiguous")
      .OneOf({",", ";", "|"})
      .NotInConfig();
  import
      .Flag("--dry-run", arguments->dry_run,
            "Validate the input without writing, and print the first records in scan format, with their TTLs")
      .NotInConfig();
  import
      .Flag("--omit-attached", arguments->omit_attached,
            "Omit keys that have a session, or a lease but no TTL, which is the default. --omit-attached=false makes them permanent")
      .NotInConfig();
  import.Footer(
      "Puts are retried until they are known to be committed, however long an outage lasts. They are\n"
      "idempotent, so an import can be run again. An import that stops early reports the line to resume from.\n"
      "An empty input and a truncated export are errors.\n"
      "Exit: 0 all records written, 1 some records were invalid, 2 no records written, 8 some outcomes unknown.\n"
      "Examples:\n"
      "  etcdctl get \"\" --prefix -w json | quorate import -\n"
      "  consul kv export | quorate import -\n"
      "  redis-dump -u 127.0.0.1:6379 | quorate import -\n"
      "  quorate import --prefix config/ .env\n"
      "  apt-cache dumpavail | quorate import --prefix debian/ -\n"
      "  quorate export user/ | quorate import --prefix copy/ -");
  return {.syntax = import, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            return Import(settings, *arguments).Run(interrupt);
          }};
}

}  // namespace quorate::tools
