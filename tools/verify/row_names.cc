// The names are defined in history_rows.h and lease_rows.h of storage/state, which `quorate` does
// not link.
#include "tools/verify/row_names.h"

#include <cstddef>
#include <cstdint>

#include "src/format/escape.h"

namespace quorate::tools::verify {
namespace {

constexpr std::size_t kRowNumberBytes = sizeof(std::uint64_t);

bool ConsumeRowPrefix(std::string_view& name, std::string_view prefix) {
  if (!name.starts_with(prefix)) return false;
  name.remove_prefix(prefix.size());
  return true;
}

std::string BigEndianText(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
  return std::to_string(number);
}

// The key is stored in padded groups of eight bytes, each followed by its length or by 9.
std::string DescribePastRow(std::string_view rest) {
  constexpr std::size_t kGroupBytes = 8;
  if (rest.size() <= kGroupBytes + kRowNumberBytes) return {};
  std::string key;
  for (; rest.size() > kGroupBytes + kRowNumberBytes; rest.remove_prefix(kGroupBytes + 1)) {
    key += rest.substr(0, kGroupBytes).substr(0, static_cast<unsigned char>(rest[kGroupBytes]));
  }
  return "history: the version of key " + Escape(key) + " that revision " +
         BigEndianText(rest.substr(rest.size() - kRowNumberBytes)) + " replaced";
}

}  // namespace

std::string DescribeRow(std::string_view name) {
  if (name == "h/s") return "history: settings and floor";
  if (name == "h/new") return "history: marker of a cluster that has never held a key";
  if (name == "lease/count") return "leases: count";
  if (name == "backup/record") return "backups: the last one and the expected interval";
  if (name == "global/settings") return "global prefixes: settings";
  if (ConsumeRowPrefix(name, "global/notice/"))
    return "global prefixes: the notice at index " + BigEndianText(name);
  if (ConsumeRowPrefix(name, "session/deferred/"))
    return "deferred writes: chain " + BigEndianText(name);
  if (ConsumeRowPrefix(name, "session/unspent/"))
    return "unspent allowances: page " + BigEndianText(name);
  if (ConsumeRowPrefix(name, "idempotency/queue/"))
    return "idempotency keys: the write at index " + BigEndianText(name);
  if (ConsumeRowPrefix(name, "idempotency/")) return "idempotency keys: " + Escape(name);
  if (ConsumeRowPrefix(name, "h/p")) return DescribePastRow(name);
  if (ConsumeRowPrefix(name, "lease/owner/")) return "leases: count of user " + Escape(name);
  for (const std::string_view prefix : {"h/c", "h/m", "lease/head/", "lease/key/", "lease/due/"}) {
    if (!name.starts_with(prefix) || name.size() < prefix.size() + kRowNumberBytes) continue;
    const std::string number = BigEndianText(name.substr(prefix.size(), kRowNumberBytes));
    const std::string_view rest = name.substr(prefix.size() + kRowNumberBytes);
    if (prefix == "h/c") return "history: change " + BigEndianText(rest) + " of revision " + number;
    if (prefix == "h/m") return "history: time of revision " + number;
    if (prefix == "lease/head/") return "lease " + number;
    if (prefix == "lease/key/") return "lease " + number + ": key " + Escape(rest);
    return "lease " + BigEndianText(rest) + ": deadline";
  }
  return {};
}

}  // namespace quorate::tools::verify
