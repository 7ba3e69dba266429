#include "client/testing/faults/replay.h"

#include <utility>

#include "client/common/hex.h"
#include "client/common/parse.h"
#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {
namespace {

std::string EncodePercent(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '-' && c <= '9') || c == '_') {
      text += c;
    } else {
      text += PercentEscape(byte);
    }
  }
  return text;
}

// Removes the first field and its separator from `text`.
std::string_view TakeField(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(field.size() == text.size() ? field.size() : field.size() + 1);
  return field;
}

std::optional<Fault> ParseOneFault(std::string_view text) {
  const bool has_site = text.find('@') != std::string_view::npos;
  const std::optional<FaultKind> kind = FaultKindNamed(TakeField(text, ':'));
  const auto call = ParseNumber<std::uint32_t>(TakeField(text, '.'));
  const auto variant = ParseNumber<std::uint32_t>(TakeField(text, '@'));
  if (!kind || !call || !variant) return std::nullopt;
  if (!has_site) return Fault{*kind, *call, *variant};
  const std::string_view operation = TakeField(text, ':');
  if (operation.empty() || *call == 0) return std::nullopt;
  return Fault{*kind, *call, *variant, Site{DecodePercent(operation), DecodePercent(text)}};
}

}  // namespace

std::string FormatReplay(const std::vector<Fault>& faults) {
  std::string text;
  for (const Fault& fault : faults) {
    text.append(text.empty() ? "" : ",").append(TextOf(fault.kind).name);
    text += ":" + std::to_string(fault.call) + "." + std::to_string(fault.variant);
    if (!fault.site) continue;
    text += "@" + EncodePercent(fault.site->operation) + ":" + EncodePercent(fault.site->key);
  }
  return text;
}

std::optional<std::vector<Fault>> ParseReplay(std::string_view text) {
  std::vector<Fault> faults;
  while (!text.empty()) {
    const std::string_view part = Trimmed(TakeField(text, ','));
    std::optional<Fault> fault = ParseOneFault(part);
    if (!fault) return std::nullopt;
    faults.push_back(*std::move(fault));
  }
  return faults;
}

}  // namespace quorate::testing::internal
