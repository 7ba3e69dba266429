// Finds the text that a spreadsheet would evaluate as a formula, or save in another spelling.
#pragma once

#include <string>
#include <string_view>

namespace quorate::tools {

// Like find_first_of(), which calls memchr() for every byte of the text.
std::size_t FindAnyOf(std::string_view text, std::string_view characters);

bool StartsFormula(std::string_view cell);
// Adds an apostrophe wherever a formula could start. That includes the places after a semicolon, a
// tab or a line break, because a spreadsheet that expects another separator splits the cell there.
std::string EscapeFormulas(std::string_view text);

// Whether the text is a short integer such as 42 or -7, which every spreadsheet saves unchanged.
bool IsPlainInteger(std::string_view text);
// Whether a spreadsheet may take the cell for any other number, a date, a time or a truth value.
// That depends on its language, so the answer errs towards true.
bool MayBeRetyped(std::string_view cell);

}  // namespace quorate::tools
