#include "tools/common/output.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <iostream>

#include "base/json_text.h"

namespace quorate::tools {
std::string Describe(const ReadReply& reply, const Sla& sla) {
  std::string text = ToString(reply.certificate);
  if (reply.rung >= sla.size()) return text;
  text += "; rung " + std::to_string(reply.rung + 1) + " of " + std::to_string(sla.size()) + ", " +
          ToString(sla[reply.rung].level);
  for (const Miss& miss : reply.misses) {
    if (miss.rung >= sla.size()) continue;
    text +=
        "; not " + ToString(sla[miss.rung].level) + ": " + std::string(ToString(miss.error.code));
  }
  return text;
}

void PrintJson(const Json& json) {
  std::cout << JsonText(json) << '\n';
}

void AddRequestId(const Settings& settings, Json& json, std::string_view operation,
                  std::uint64_t node) {
  const std::string id = settings.request_ids->Latest(operation, node);
  if (!id.empty()) json["request_id"] = id;
}

void PrintJsonReply(const Settings& settings, Json json, std::string_view operation,
                    std::uint64_t node) {
  AddRequestId(settings, json, operation, node);
  PrintJson(json);
}

bool IsTerminal(int descriptor) {
  return ::isatty(descriptor) == 1;
}

void BufferBulkOutput() {
  static char buffer[64 << 10];  // the capacity of a pipe
  if (!IsTerminal(STDOUT_FILENO)) std::setvbuf(stdout, buffer, _IOFBF, sizeof(buffer));
}

bool SupportsEscapes(int descriptor) {
  const char* term = std::getenv("TERM");  // NOLINT(concurrency-mt-unsafe)
  return IsTerminal(descriptor) && (term == nullptr || std::string_view(term) != "dumb");
}

std::string Colour(int descriptor, std::string_view colour) {
  const char* no_colour = std::getenv("NO_COLOR");  // NOLINT(concurrency-mt-unsafe)
  const bool off = no_colour != nullptr && *no_colour != '\0';
  return off || !SupportsEscapes(descriptor) ? std::string() : "\x1b[" + std::string(colour) + "m";
}

std::string NoColour(int descriptor) {
  return Colour(descriptor, "0");
}

std::string Describe(const SnapshotFetch& fetch) {
  const std::string from = " a snapshot at index " + std::to_string(fetch.index) + " from node " +
                           std::to_string(fetch.from);
  if (fetch.verifying) return "checking" + from + " (" + Bytes(fetch.total_bytes) + ")";
  std::string text = "fetching" + from;
  if (fetch.total_bytes == 0) return text;
  const double part =
      static_cast<double>(fetch.received_bytes) / static_cast<double>(fetch.total_bytes);
  text += ": " + std::to_string(static_cast<int>(part * 100)) + "% of " + Bytes(fetch.total_bytes) +
          ", " + Bytes(fetch.bytes_per_second) + "/s";
  if (fetch.left) text += ", " + std::to_string(fetch.left->count()) + " s left";
  return text;
}

ExitCode Report(const Settings& settings, Json json, const Error& error) {
  if (settings.json) {
    json["error"] = ToJson(error);
    PrintJson(json);
  } else {
    PrintError(ToString(error));
  }
  return ToExitCode(error);
}

void PrintError(std::string_view message) {
  std::cerr << Colour(STDERR_FILENO, "31") << "quorate: " << NoColour(STDERR_FILENO) << message
            << '\n';
}

void WarnOfWildcard(const Settings& settings, const std::string& prefix) {
  if (settings.json || !prefix.ends_with('*')) return;
  PrintError("no key starts with '" + Escape(prefix) + "'. A prefix has no wildcards: omit the *");
}

namespace {

// Two digits of it are enough.
std::chrono::milliseconds Rounded(std::chrono::milliseconds time) {
  using std::chrono::milliseconds;
  for (const milliseconds unit :
       {milliseconds(3'600'000), milliseconds(60'000), milliseconds(1'000)}) {
    if (time >= unit * 10) return time - time % unit;
  }
  return time;
}

void PrintDimmed(const std::string& line) {
  std::cout.flush();
  std::cerr << Colour(STDERR_FILENO, "2") << line << NoColour(STDERR_FILENO) << '\n';
}

void PrintProof(const Settings& settings, const std::string& line, const Token& token) {
  if (settings.json || (!settings.verbose && !IsTerminal(STDERR_FILENO))) return;
  PrintDimmed(line);
  if (token) PrintVerbose(settings, "token " + ToString(token));
}

bool StderrJoinsStdout() {
  struct stat out {};
  struct stat err {};
  return ::fstat(STDOUT_FILENO, &out) == 0 && ::fstat(STDERR_FILENO, &err) == 0 &&
         out.st_dev == err.st_dev && out.st_ino == err.st_ino;
}

}  // namespace

void PrintVerbose(const Settings& settings, const std::string& line) {
  if (settings.verbose && !settings.json) PrintDimmed(line);
}

void PrintRequestIds(const Settings& settings) {
  for (const std::string& line : settings.request_ids->Describe()) PrintVerbose(settings, line);
}

void PrintValue(std::string_view value, bool notes_follow) {
  std::cout << value;
  const bool line_open = !value.ends_with('\n');
  const bool terminal = IsTerminal(STDOUT_FILENO);
  if (line_open && terminal) std::cout << '\n';
  std::cout.flush();
  if (line_open && !terminal && notes_follow && StderrJoinsStdout()) std::cerr << '\n';
}

void PrintReadReply(const Settings& settings, const ReadReply& reply, const Sla& sla,
                    const std::optional<std::chrono::milliseconds>& ttl) {
  std::string line = Describe(reply, sla);
  if (ttl) line += ", expires in " + FormatDuration(Rounded(*ttl));
  PrintProof(settings, line, reply.token);
}

void PrintWriteReply(const Settings& settings, const WriteReply& reply) {
  std::string line = ToString(reply.certificate);
  if (reply.repeated) line += ", by an earlier attempt";
  PrintProof(settings, line, reply.token);
}

}  // namespace quorate::tools
