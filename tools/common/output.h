// What commands print: values, certificates, errors, JSON objects.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "quorate/client.h"
#include "src/format/escape.h"
#include "src/format/numbers.h"
#include "src/format/replies.h"
#include "tools/common/exit_code.h"
#include "tools/common/settings.h"

namespace quorate::tools {

// The certificate, and with an SLA which rung was met, and why those before it were not.
std::string Describe(const ReadReply& reply, const Sla& sla);

// JSON: src/format/replies.h has what goes into it.

void PrintJson(const Json& json);
// Adds the id of the successful request that RequestIds::Latest() selects.
void AddRequestId(const Settings& settings, Json& json, std::string_view operation = {},
                  std::uint64_t node = 0);
// Prints the result of a successful request, with its id.
void PrintJsonReply(const Settings& settings, Json json, std::string_view operation = {},
                    std::uint64_t node = 0);

// Text.

bool IsTerminal(int descriptor);
// Enlarges the buffer of stdout, unless it is a terminal. Call it before the first output.
void BufferBulkOutput();
// Whether the stream is a terminal that understands escape sequences, unlike TERM=dumb.
bool SupportsEscapes(int descriptor);
// The code of `colour` (such as "31") if the stream supports it and NO_COLOR is unset, else nothing.
std::string Colour(int descriptor, std::string_view colour);
std::string NoColour(int descriptor);

using display::Bytes;
using display::Grouped;
// "fetching a snapshot at index 7 from node 2: 45% of 1.2G, 64M/s, 12 s left"
std::string Describe(const SnapshotFetch& fetch);

// Reports a failed request in the form asked for; returns its exit code. `json` has what is to be
// said besides the error.
ExitCode Report(const Settings& settings, Json json, const Error& error);
void PrintError(std::string_view message);
// For a prefix that matched no key. Users of redis-cli end a prefix with *.
void WarnOfWildcard(const Settings& settings, const std::string& prefix);
// The certificate's line on stderr (on a terminal, or with -v), and with -v the token. `ttl`: what
// is left of the key's time.
void PrintReadReply(const Settings& settings, const ReadReply& reply, const Sla& sla = {},
                    const std::optional<std::chrono::milliseconds>& ttl = {});
void PrintWriteReply(const Settings& settings, const WriteReply& reply);
// Prints a line on stderr if -v is set and --json is not.
void PrintVerbose(const Settings& settings, const std::string& line);
void PrintRequestIds(const Settings& settings);

// Writes a value to stdout. A pipe or file gets exactly its bytes. If `notes_follow` on a stderr
// that shares that pipe or file, the missing end of the line is written to stderr.
void PrintValue(std::string_view value, bool notes_follow);

}  // namespace quorate::tools
