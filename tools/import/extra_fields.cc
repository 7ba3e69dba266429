#include "tools/import/extra_fields.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "src/format/escape.h"
#include "tools/import/json_stream_reader.h"
#include "tools/import/text.h"
#include "tools/import/ttl.h"

namespace quorate::tools {
namespace {

// What the fields of one record say.
struct ExpiryFields {
  std::string_view ttl_ms{};
  std::optional<FractionalSeconds> earliest{};  // as Unix time
  std::string_view unreadable{};                // the name of a field of expiry
  bool leased = false;
  bool attached = false;
};

// Returns "expiresat" for expires_at, expiresAt and "Expires At".
std::string PlainFieldName(std::string_view name) {
  std::string plain = AsciiLowerCase(std::string(name));
  std::erase_if(plain, [](char letter) { return letter == '_' || letter == '-' || letter == ' '; });
  return plain;
}

bool IsNameOfExpiry(std::string_view name) {
  return name.contains("expir") || name.starts_with("ttl") || name.ends_with("ttl") ||
         IsOneOf(name, {"exp", "timetolive", "validuntil"});
}

// Programs write the ID in decimal or in hexadecimal, and jq may write it with an exponent.
bool MayBeLeaseId(std::string_view text) {
  return text.find_first_not_of("0123456789abcdefABCDEFx.+-") == std::string_view::npos;
}

// The date is the zero time of Go.
bool MeansNoExpiry(std::string_view text, std::optional<double> number) {
  if (number) return *number <= 0;
  return text.starts_with("0001-01-01") ||
         IsOneOf(AsciiLowerCase(std::string(text)), {"false", "never", "none", "null"});
}

// Unless the name is like "expires_at", a number could also be a duration.
std::optional<FractionalSeconds> UnixTimeOfField(std::string_view name, double number) {
  if (!name.ends_with("at")) return std::nullopt;
  if (number >= 1e9 && number < 1e10) return FractionalSeconds(number);
  if (number >= 1e12 && number < 1e13) return FractionalSeconds(number / 1000);
  return std::nullopt;
}

void NoteExpiryField(const ExtraField& field, std::string_view plain_name, ExpiryFields& found) {
  const std::optional<double> number = JsonValue{.text = std::string(field.text)}.AsNumber();
  if (MeansNoExpiry(field.text, number)) return;
  const auto time = number ? UnixTimeOfField(plain_name, *number) : ParseExpiryDate(field.text);
  if (time) {
    found.earliest = std::min(*time, found.earliest.value_or(*time));
  } else {
    found.unreadable = field.name;
  }
}

// Returns false if the field says nothing about expiry.
bool NoteExtraField(const ExtraField& field, ExpiryFields& found) {
  const std::string name = PlainFieldName(field.name);
  if (name == "ttlms") {
    found.ttl_ms = field.text;
  } else if (IsNameOfExpiry(name)) {
    NoteExpiryField(field, name, found);
  } else if (IsOneOf(name, {"lease", "leaseid"}) && MayBeLeaseId(field.text)) {
    found.leased = found.leased || field.text.find_first_not_of("0x") != std::string_view::npos;
  } else if (name == "attached" && AsciiLowerCase(std::string(field.text)) == "true") {
    found.attached = true;
  } else {
    return false;
  }
  return true;
}

// A dump that has both a TTL and a date gives one expiry twice, so the TTL suffices.
bool ApplyExpiryFields(const ExpiryFields& found, std::uint64_t line, Record& record,
                       RecordSink& sink) {
  if (!found.ttl_ms.empty()) {
    const auto ttl = ParseRecordTtl(found.ttl_ms);
    if (!ttl) {
      sink.SkipInvalid(line, ttl.error());
      return false;
    }
    if (record.ttl.count() == 0) record.ttl = *ttl;
  }
  if (record.ttl.count() > 0) return true;
  if (found.earliest) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    if (!SetTimeLeft(*found.earliest - now, record, sink)) return false;
    sink.CountLoss("had an expiry time, which became a TTL");
    return true;
  }
  if (found.unreadable.empty()) return true;
  sink.SkipInvalid(line, "the unit or time zone of \"" + Escape(found.unreadable.substr(0, 100)) +
                             "\" is unknown: give the TTL in milliseconds as ttl_ms, or remove the "
                             "field to make the key permanent");
  return false;
}

}  // namespace

bool ApplyExtraFields(std::span<const ExtraField> fields, std::uint64_t line, Record& record,
                      RecordSink& sink) {
  ExpiryFields found;
  for (const ExtraField& field : fields) {
    const ExtraField trimmed = {field.name, Trimmed(field.text)};
    if (!trimmed.text.empty() && !NoteExtraField(trimmed, found)) sink.NoteIgnoredField(field.name);
  }
  if (!ApplyExpiryFields(found, line, record, sink)) return false;
  if (found.attached) return sink.KeepAttached("had a session");
  record.leased = found.leased && record.ttl.count() > 0;
  return !found.leased || record.leased || sink.KeepAttached("had a lease");
}

}  // namespace quorate::tools
