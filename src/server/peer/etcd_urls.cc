#include "src/server/peer/etcd_urls.h"

#include <sstream>
#include <utility>

#include "src/server/peer/port_url.h"

namespace quorate::server {

EtcdUrls::EtcdUrls(const std::string& saved) {
  std::istringstream lines(saved);
  for (std::string line; std::getline(lines, line);) {
    const std::size_t space = line.find(' ');
    const auto member = ParseNumber<raft::NodeId>(line.substr(0, space));
    if (member && space != std::string::npos) Set(*member, line.substr(space + 1));
  }
  unsaved_ = false;
}

void EtcdUrls::Set(raft::NodeId member, std::string_view url) {
  std::string text = CompleteUrlOrEmpty(url);
  if (text == Find(member)) return;
  unsaved_ = true;
  if (text.empty()) {
    urls_.erase(member);
  } else {
    urls_[member] = std::move(text);
  }
}

std::string EtcdUrls::Find(raft::NodeId member) const {
  const auto found = urls_.find(member);
  return found == urls_.end() ? "" : found->second;
}

std::optional<std::string> EtcdUrls::TakeUnsaved() {
  if (!std::exchange(unsaved_, false)) return std::nullopt;
  std::string text = "etcd urls\n";
  for (const auto& [member, url] : urls_) text += std::to_string(member) + " " + url + "\n";
  return text;
}

}  // namespace quorate::server
