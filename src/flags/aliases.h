// Alternative spellings of flags and environment variables. Every program that declares the main
// name through Syntax also accepts the alias, and a configuration file accepts both as keys.
// --print-config and the server's /settings use the main name.
#pragma once

#include <string_view>
#include <utility>

namespace quorate {

// Pairs of main name and alias.
inline constexpr std::pair<std::string_view, std::string_view> kAliases[] = {
    {"--administers", "--admin"},
    {"--tls-authority", "--tls-ca"},
    {"QUORATE_TLS_AUTHORITY", "QUORATE_TLS_CA"},
    {"QUORATED_TLS_AUTHORITY", "QUORATED_TLS_CA"},
};

// Returns an empty string if `name` has no alias.
constexpr std::string_view AliasOf(std::string_view name) {
  for (const auto& [main_name, alias] : kAliases) {
    if (name == main_name) return alias;
  }
  return {};
}

}  // namespace quorate
