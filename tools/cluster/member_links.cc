#include "tools/cluster/member_links.h"

#include "client/common/address.h"
#include "src/diagnosis/node_history.h"
#include "src/format/escape.h"
#include "src/format/loopback.h"

namespace quorate::tools {
namespace {

// The latest second of a node's history. It is empty if the node cannot or may not tell.
Json FetchLatestSample(Client& client, const std::string& endpoint) {
  const auto text = client.ReadDiagnostics(endpoint, "history/1", {.timeout = kJoinStatusTimeout});
  const Json history = Json::parse(text.value_or(""), nullptr, /*allow_exceptions=*/false);
  const Json::json_pointer latest("/seconds/0");
  return history.contains(latest) ? history.at(latest) : Json::object();
}

std::string LinkText(const Json& sample, std::uint64_t peer, const char* field) {
  const Json* link = diagnosis::FindPeer(sample, peer);
  const Json text = link == nullptr ? Json() : link->value(field, Json());
  return text.is_string() ? text.get<std::string>() : "";
}

}  // namespace

std::string FetchJoinFailure(Client& client, const std::string& endpoint, std::uint64_t member) {
  return LinkText(FetchLatestSample(client, endpoint), member, "rejection");
}

std::map<std::uint64_t, std::string> FetchAddressCorrections(Client& client, const MemberList& list,
                                                             const MemberInfo& joining) {
  std::map<std::uint64_t, std::string> corrections;
  const HostPort joining_address = ParseHostPort(joining.address).value_or(HostPort());
  for (const MemberInfo& asked : list.members) {
    const HostPort address = ParseHostPort(asked.address).value_or(HostPort());
    if (IsLoopback(address) && !IsLoopback(joining_address)) {
      corrections.try_emplace(asked.id, "HOST:" + std::to_string(address.port));
    }
    if (asked.id == joining.id || asked.client_address.empty()) continue;
    const Json sample = FetchLatestSample(client, asked.client_address);
    for (const MemberInfo& member : list.members) {
      const std::string moved_to = LinkText(sample, member.id, "moved_to");
      if (!moved_to.empty() && moved_to != member.address)
        corrections[member.id] = Escape(moved_to);
    }
  }
  corrections.erase(joining.id);
  return corrections;
}

}  // namespace quorate::tools
