// The output of `quorate test`.
#pragma once

#include <string>
#include <vector>

#include "src/format/replies.h"
#include "tools/app_test/search.h"

namespace quorate::tools::app_test {

// `arguments` follow the list of faults in the command that replays a failure.
std::string FormatVerdict(const SearchResult& result, const std::vector<std::string>& arguments);
Json VerdictToJson(const SearchResult& result, const std::vector<std::string>& arguments);

}  // namespace quorate::tools::app_test
