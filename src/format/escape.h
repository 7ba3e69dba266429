// Escapes keys and values as `scan` prints them: on one line, and so that different bytes look
// different.
#pragma once

#include <string>
#include <string_view>

namespace quorate {

// Keeps text as it is, except for \t \n \r \\. Writes \xNN for each byte of invalid UTF-8 and of
// characters that are hard to see: control characters, whitespace other than the space, zero-width
// characters (byte-order marks, joiners, direction marks) and combining accents.
std::string Escape(std::string_view bytes);
void AppendEscaped(std::string& out, std::string_view bytes);
// Appends the line that `scan` prints for a key and its value.
void AppendEscapedRecord(std::string& out, std::string_view key, std::string_view value);
// Reverses Escape(). A backslash that starts no valid escape sequence is kept.
std::string Unescape(std::string_view text);

// Returns the first backslash that starts no valid escape sequence, with the character after it.
// Empty if there is none.
std::string_view FindInvalidEscape(std::string_view text);

// Appends the contents of a JSON string as the JSON library writes them. Returns false, and appends
// nothing, if `text` is not valid UTF-8.
bool AppendJsonEscaped(std::string& out, std::string_view text);

}  // namespace quorate
