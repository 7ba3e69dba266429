#include "tools/kv/delete_output.h"

#include <iostream>
#include <utility>

#include "base/json_text.h"

namespace quorate::tools {
namespace {

std::string FormatItemLines(std::span<const Item> items) {
  std::string lines;
  for (const Item& item : items) AppendEscapedRecord(lines, item.key, item.value);
  return lines;
}

}  // namespace

DeleteOutput::DeleteOutput(const Settings& settings, bool with_previous)
    : settings_(settings), with_previous_(with_previous) {
  if (settings.json && with_previous) std::cout << R"({"previous_items":[)";
}

bool DeleteOutput::PrintPrevious(std::span<const Item> items) {
  if (items.empty()) return true;
  if (settings_.json) {
    for (const Item& item : items) {
      Json json;
      AddScanItem(json, item, /*keys_only=*/false);
      std::cout << (std::exchange(has_items_, true) ? "," : "") << JsonText(json);
    }
  } else {
    std::cout << FormatItemLines(items);
  }
  if (std::cout.flush()) return true;
  RescueItems("these keys are deleted, but their values may not have reached stdout", items);
  return false;
}

void DeleteOutput::PrintResult(const Json& result) const {
  if (!with_previous_) return PrintJson(result);
  std::cout << "]," << JsonText(result).substr(1) << '\n';
}

void RescueItems(const std::string& reason, std::span<const Item> items) {
  if (items.empty()) return;
  PrintError(reason + ":");
  std::cerr << FormatItemLines(items);
}

}  // namespace quorate::tools
