// Quotes the arguments of the commands that messages suggest, so that a shell passes the same
// bytes.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "client/common/hex.h"

namespace quorate {

// Returns $'...' in printable ASCII. No argument can contain a zero byte, so the word ends there.
inline std::string EscapedShellWord(std::string_view bytes) {
  std::string word = "$'";
  for (const char c : bytes.substr(0, bytes.find('\0'))) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '\n') {
      word += "\\n";
    } else if (c == '\\') {
      word += "\\\\";
    } else if (byte < ' ' || byte > '~' || c == '\'') {
      word.append("\\x").append(FormatHex(byte, 2));
    } else {
      word += c;
    }
  }
  return word + "'";
}

// Returns the bare word or '...', which every shell reads. Control characters stay as they are.
inline std::string PosixShellWord(std::string_view bytes) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=:,./@%";
  // zsh expands a leading "=".
  if (!bytes.empty() && bytes[0] != '=' && bytes.find_first_not_of(kPlain) == bytes.npos) {
    return std::string(bytes);
  }
  std::string word = "'";
  for (const char c : bytes) word += c == '\'' ? "'\\''" : std::string(1, c);
  return word + "'";
}

// Returns the simplest form in printable ASCII: the bare word, '...', or $'...'.
inline std::string ShellWord(std::string_view bytes) {
  const auto is_printable = [](unsigned char c) { return c >= ' ' && c <= '~'; };
  return std::ranges::all_of(bytes, is_printable) ? PosixShellWord(bytes) : EscapedShellWord(bytes);
}

// Returns a flag with a key as its value. "=" keeps a key such as "--" from being read as syntax.
inline std::string ShellKeyOption(std::string_view flag, std::string_view key) {
  return std::string(flag) + (key.starts_with('-') ? "=" : " ") + EscapedShellWord(key);
}

}  // namespace quorate
