// The configuration file format: one `key = value` setting per line. It is a subset of TOML that
// also allows unquoted values.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/parse.h"

namespace quorate {

struct Setting {
  // In lower case, with dashes for underscores. The key `read` in section [get] is "get.read".
  std::string key;
  // The items of a list are joined with commas. A line without "=" has no value.
  std::optional<std::string> value{};
  std::size_t line = 0;  // The first line is 1.
};

// Parses a whole file. An error starts with the line number: "7: ...".
//
// A value is the rest of its line, without surrounding white space. A # starts a comment at the
// start of a line, after white space, or after a quoted value. Double quotes support the escapes
// \" \\ \n \r \t \xHH (one byte) and \uHHHH. Single quotes support none. Both [a, b] and "a", "b"
// are lists, and a list in brackets may span several lines.
Parsed<std::vector<Setting>> ParseConfiguration(std::string_view text);

// Returns a line that ParseConfiguration() reads back as this key and value. The value may contain
// any bytes.
std::string FormatSetting(const std::string& key, std::string_view value);

// Returns the entry of `known` that `word` is probably a misspelling of, or an empty string.
std::string_view ClosestMatch(std::string_view word, const std::vector<std::string>& known);

}  // namespace quorate
