#include "tools/import/report.h"

#include <algorithm>
#include <iostream>
#include <string>

#include "tools/common/output.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

// The rest of a file could be detected as another format.
std::string ResumeAdvice(const ImportReport& report, std::uint64_t line) {
  if (report.source.converted()) return "run it again";
  // The first line of an export has the mark without which a truncation would go unnoticed.
  const std::string rest = report.sink.marks().open() && line > 2
                               ? "sed 2," + std::to_string(line - 1) + "d"
                               : "tail -n +" + std::to_string(line);
  return "run it again, or resume at line " + std::to_string(line) + " (" + rest +
         ") with --format " + std::string(report.format) + " and the same other options";
}

}  // namespace

// Truncated JSON and a truncated export are errors, and need no warning.
std::string TruncationWarning(const ImportReport& report) {
  if (!report.source.ended_inside_line() || report.sink.marks().found() ||
      !IsOneOf(report.format, {"lines", "csv", "tsv"})) {
    return "";
  }
  return "the input does not end with a newline, so it may be truncated: check its last record";
}

ExitCode ExitCodeOf(const ImportReport& report) {
  const auto& [result, sink, source, format, seconds, interrupted] = report;
  if (interrupted) return kExitInterrupted;
  if (result.unknown > 0) return kExitUnknown;
  if (result.first_error) return ToExitCode(*result.first_error);
  return sink.skipped() > 0 || !sink.failure().empty() ? kExitOther : kExitOk;
}

void PrintJsonReport(const Settings& settings, const ImportReport& report) {
  const auto& [result, sink, source, format, seconds, interrupted] = report;
  Json json;
  json["written"] = result.written;
  json["bytes"] = result.bytes;
  json["spared"] = result.spared;
  json["resent"] = result.resent;
  json["refused"] = result.refused;
  json["unknown"] = result.unknown;
  json["skipped"] = sink.skipped();
  json["resume_line"] = result.resume_line ? Json(*result.resume_line) : Json();
  json["seconds"] = seconds;
  json["interrupted"] = interrupted;
  json["format"] = format;
  json["not_carried_over"] = sink.DescribeLosses();
  json["ignored_fields"] = sink.IgnoredFields();
  json["first_problem"] = sink.first_invalid().empty() ? Json() : Json(sink.first_invalid());
  std::string warning;
  for (const std::string& one :
       {sink.warning(), sink.RevisionWarning(), TruncationWarning(report)}) {
    if (!one.empty()) warning.append(warning.empty() ? "" : "; ").append(one);
  }
  json["warning"] = warning.empty() ? Json() : Json(warning);
  json["input_error"] = sink.failure().empty() ? Json() : Json(sink.failure());
  json["error"] = result.first_error ? ToJson(*result.first_error) : Json();
  PrintJsonReply(settings, json, "put");
}

void PrintProblems(const RecordSink& sink) {
  for (const std::string& loss : sink.DescribeLosses()) PrintError(loss);
  std::string ignored;
  for (const std::string& name : sink.IgnoredFields()) {
    ignored.append(ignored.empty() ? "" : ", ").append(name);
  }
  if (!ignored.empty()) PrintError("ignored fields or columns: " + ignored);
  if (!sink.RevisionWarning().empty()) PrintError("warning: " + sink.RevisionWarning());
  if (!sink.first_invalid().empty()) {
    PrintError(
        Grouped(sink.skipped()) +
        (sink.skipped() == 1 ? " record was skipped: " : " records were skipped; the first: ") +
        sink.first_invalid());
  }
}

void PrintReport(const ImportReport& report) {
  const auto& [result, sink, source, format, seconds, interrupted] = report;
  const auto rate =
      static_cast<std::uint64_t>(static_cast<double>(result.written) / std::max(seconds, 1e-3));
  std::cerr << (interrupted ? "interrupted: " : "") << Grouped(result.written)
            << (result.written == 1 ? " record (" : " records (") << (result.bytes >> 20)
            << " MiB) written in " << static_cast<int>(seconds * 10) / 10.0 << " s, "
            << Grouped(rate) << "/s";
  if (result.resent > 0) std::cerr << "; " << Grouped(result.resent) << " retried";
  std::cerr << '\n';
  if (result.resume_line) {
    PrintError("the import stopped early: " + ResumeAdvice(report, *result.resume_line));
  }
  if (result.spared > 0) {
    PrintError(Grouped(result.spared) + (result.spared == 1 ? " key has" : " keys have") +
               " a lease in this cluster, and stayed unchanged");
  }
  if (result.refused > 0) PrintError(Grouped(result.refused) + " records were not written");
  if (result.unknown > 0) {
    PrintError(Grouped(result.unknown) +
               " records may or may not have been written. It is safe to run the import again");
  }
  if (result.first_error) {
    PrintError(std::string(ToString(result.first_error->code)) + ": " + result.first_error->detail);
  }
  PrintProblems(sink);
}

}  // namespace quorate::tools
