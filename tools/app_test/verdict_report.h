// The output of `quorate test`, and the text of --replay.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/parse.h"
#include "src/format/replies.h"
#include "tools/app_test/search.h"

namespace quorate::tools::app_test {

Parsed<testing::internal::FaultKind> ParseFaultKind(std::string_view name);
// A list such as "stale:305419896.7,late:19088743.2".
Parsed<std::vector<testing::internal::Fault>> ParseFaults(std::string_view text);

// `arguments` follow the list of faults in the command that replays a failure.
std::string FormatVerdict(const SearchResult& result, const std::vector<std::string>& arguments);
Json VerdictToJson(const SearchResult& result, const std::vector<std::string>& arguments);

}  // namespace quorate::tools::app_test
