#include "tools/doctor/bundle.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <fstream>

#include "base/json_text.h"
#include "tools/common/output.h"

namespace quorate::tools::doctor {
namespace {

constexpr const char* kRemoved = "(removed)";

Json StatusErrorOf(const NodeReport& report) {
  return report.status ? Json() : Json(report.status.error().detail);
}

// Redacts every member named "key", at any depth, because it holds client data.
void RemoveKeys(Json& json) {
  if (json.is_object()) {
    for (auto& [name, value] : json.items()) {
      if (name == "key") value = kRemoved;
    }
  }
  if (!json.is_structured()) return;
  for (Json& inner : json) RemoveKeys(inner);
}

// Returns the length of the quoted string or word at the start of `text`.
std::size_t ValueLength(std::string_view text) {
  if (!text.starts_with('"')) return std::min(text.find_first_of(" \t\r\n"), text.size());
  for (std::size_t i = 1; i < text.size(); i += text[i] == '\\' ? 2 : 1) {
    if (text[i] == '"') return i + 1;
    if (text[i] == '\n') return i;
  }
  return text.size();
}

// Replaces the value that follows each `label`.
std::string ReplaceValues(std::string_view text, std::string_view label,
                          std::string_view replacement) {
  std::string result;
  for (auto at = text.find(label); at != std::string_view::npos; at = text.find(label)) {
    result.append(text.substr(0, at)).append(label).append(replacement);
    text.remove_prefix(at + label.size());
    text.remove_prefix(ValueLength(text));
  }
  return result.append(text);
}

}  // namespace

// Handles both log formats: key=word, key="quoted" and "key":"quoted".
std::string RedactKeys(std::string_view log) {
  const std::string removed(kRemoved);
  const std::string text = ReplaceValues(log, " key=", removed);
  return ReplaceValues(text, "\"key\":", "\"" + removed + "\"");
}

ExitCode WriteBundle(Client& client, const std::vector<NodeDocument>& histories,
                     const std::string& path) {
  std::vector<NodeReport> reports;
  Json nodes = Json::array();
  for (const NodeDocument& node : histories) {
    reports.push_back(node.report);
    Json history = node.document;
    RemoveKeys(history);
    nodes.push_back({{"id", node.report.id},
                     {"address", node.report.address},
                     {"trouble", StatusErrorOf(node.report)},
                     {"history", std::move(history)}});
  }
  for (const char* document : {"status", "settings", "requests", "log"}) {
    std::vector<NodeDocument> all = FetchNodeDocuments(client, reports, document);
    for (std::size_t i = 0; i < all.size(); ++i) {
      Json& value = all[i].document;
      RemoveKeys(value);
      if (value.is_string()) value = RedactKeys(value.get_ref<const std::string&>());
      nodes[i][document] = std::move(value);
    }
  }
  ::umask(::umask(0) | S_IRWXO);  // the bundle names clients and hosts
  std::ofstream file(path);
  file << JsonText(nodes, 1) << '\n';
  if (file.flush()) return kExitOk;
  PrintError(path + " could not be written");
  return kExitOther;
}

}  // namespace quorate::tools::doctor
