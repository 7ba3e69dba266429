// Quotes the arguments of the commands that messages suggest, so that every POSIX shell passes the
// same bytes. No argument can contain a zero byte.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace quorate {

inline bool IsPlainShellCharacter(char c) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=:,./@%";
  return kPlain.find(c) != std::string_view::npos;
}

// Returns the bare word or '...'. Control characters stay as they are.
inline std::string LiteralShellWord(std::string_view bytes) {
  // zsh expands a leading "=".
  if (!bytes.empty() && bytes[0] != '=' && std::ranges::all_of(bytes, IsPlainShellCharacter)) {
    return std::string(bytes);
  }
  std::string word = "'";
  for (const char c : bytes) word += c == '\'' ? "'\\''" : std::string(1, c);
  return word + "'";
}

// Returns "$(printf '...')" in printable ASCII. A shell drops the final newlines of its output.
inline std::string PrintfShellWord(std::string_view bytes) {
  std::string format;
  for (const char c : bytes) {
    if (IsPlainShellCharacter(c) && c != '%' && (c != '-' || !format.empty())) {
      format += c;
      continue;
    }
    format += '\\';
    for (const int shift : {6, 3, 0}) {
      format += static_cast<char>('0' + ((static_cast<unsigned char>(c) >> shift) & 7));
    }
  }
  return "\"$(printf '" + format + "')\"";
}

// Returns the simplest form in printable ASCII, except that final newlines stay as they are. It is
// never $'...', which dash reads as other bytes.
inline std::string ShellWord(std::string_view bytes) {
  const std::string_view head = bytes.substr(0, bytes.find_last_not_of('\n') + 1);
  const auto is_printable = [](unsigned char c) { return c >= ' ' && c <= '~'; };
  if (std::ranges::all_of(head, is_printable)) return LiteralShellWord(bytes);
  const std::string_view newlines = bytes.substr(head.size());
  return PrintfShellWord(head) + (newlines.empty() ? "" : LiteralShellWord(newlines));
}

// True if ShellWord() gives exactly these bytes in one line. Omit a hint for any other key.
inline bool FitsShellWord(std::string_view bytes) {
  return bytes.find('\0') == std::string_view::npos && !bytes.ends_with('\n');
}

// Returns a flag with a key as its value. "=" keeps a key such as "--" from being read as syntax.
inline std::string ShellKeyOption(std::string_view flag, std::string_view key) {
  return std::string(flag) + (key.starts_with('-') ? "=" : " ") + ShellWord(key);
}

}  // namespace quorate
