#include "tools/import/format.h"

#include <algorithm>
#include <array>

namespace quorate::tools {
namespace {

using namespace std::string_view_literals;

struct UnsupportedFormat {
  std::size_t offset;  // position of `magic` in the file
  std::string_view magic;
  std::string_view description;
};

constexpr std::string_view kRedisAdvice =
    ": load it into redis-server, then run redis-dump -u 127.0.0.1:6379 | quorate import -";
constexpr std::array kUnsupportedFormats = {
    UnsupportedFormat{0, "REDIS00"sv, "is a Redis snapshot (RDB)"},
    UnsupportedFormat{0, "VALKEY08"sv,
                      "is a Valkey snapshot (RDB): load it into valkey-server, then run "
                      "redis-dump -u 127.0.0.1:6379 | quorate import -"},
    UnsupportedFormat{0, "*2\r\n$6\r\nSELECT"sv, "is a Redis append-only file (AOF)"},
    UnsupportedFormat{0, "*3\r\n$3\r\nSET"sv, "is a Redis append-only file (AOF)"},
    UnsupportedFormat{
        16, "\xed\xda\x0c\xed"sv,
        "is an etcd snapshot: turn it into a backup with quorate-convert, which keeps revisions, "
        "leases and users (see docs/guides/moving-from-etcd.md)"},
    UnsupportedFormat{
        0, "quorate backup "sv,
        "is a Quorate cluster backup: restore it with quorated --bootstrap --restore"},
    UnsupportedFormat{0, "\xd0\xcf\x11\xe0"sv, "is an Excel workbook: save it as CSV"},
    UnsupportedFormat{
        0, "SQLite format 3\0"sv,
        "is a SQLite database: sqlite3 -csv -header FILE 'select key, value from TABLE' | "
        "quorate import -"},
};

}  // namespace

std::span<const Format> Formats() {
  static const std::array all = {kEtcdFormat, kConsulFormat, kRedisFormat,     kJsonLinesFormat,
                                 kJsonFormat, kDebianFormat, kTsvFormat,       kLinesFormat,
                                 kCsvFormat,  kEnvFormat,    kPropertiesFormat};
  return all;
}

const Format* FindFormat(std::string_view name) {
  const auto all = Formats();
  const auto found =
      std::find_if(all.begin(), all.end(), [&](const Format& one) { return one.name == name; });
  return found == all.end() ? nullptr : &*found;
}

std::optional<std::string> DescribeUnsupportedFormat(std::string_view head) {
  for (const UnsupportedFormat& one : kUnsupportedFormats) {
    if (head.size() < one.offset || !head.substr(one.offset).starts_with(one.magic)) continue;
    std::string description(one.description);
    if (description.find("Redis") != std::string::npos) description += kRedisAdvice;
    return description;
  }
  return std::nullopt;
}

}  // namespace quorate::tools
