#include "tools/convert/derived_id.h"

#include <openssl/sha.h>

#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <string_view>

#include "src/etcd_format/schema.h"

namespace quorate::convert {
namespace {

constexpr std::size_t kMaxMemberBytes = 16 << 10;

std::uint64_t HashToId(std::string_view bytes) {
  std::string digest(SHA_DIGEST_LENGTH, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
       reinterpret_cast<unsigned char*>(digest.data()));
  return etcd_format::DecodeNumber(digest.substr(0, etcd_format::kNumberBytes)).value_or(0);
}

// The ID of an initial member is a hash of its peer URLs and the cluster token, while that of a
// later one includes the time. Only the default token is known, which kubeadm uses.
bool IsInitialMember(std::uint64_t id, std::string_view stored) {
  const auto member = nlohmann::json::parse(stored.substr(0, kMaxMemberBytes), nullptr,
                                            /*allow_exceptions=*/false);
  if (!member.contains("peerURLs")) return false;
  std::string text;
  for (const nlohmann::json& url : member["peerURLs"]) {
    if (url.is_string()) text += url.get<std::string>();
  }
  return HashToId(text + "etcd-cluster") == id;
}

}  // namespace

// Removed members are assumed to have been initial ones.
Result<std::uint64_t> DeriveClusterId(const BoltReader& file, const EtcdMeta& meta) {
  std::set<std::uint64_t> initial;
  std::set<std::uint64_t> others;
  const auto add_member = [&](std::string_view name, std::string_view stored) {
    const std::uint64_t id = ParseMemberId(name);
    (IsInitialMember(id, stored) ? initial : others).insert(id);
    return Status();
  };
  QUORATE_RETURN_IF_ERROR(file.ForEach(etcd_format::kMembersBucket, add_member));
  if (initial.empty()) initial.swap(others);
  initial.insert(meta.removed_members.begin(), meta.removed_members.end());
  std::string ids;
  for (const std::uint64_t id : initial) ids += etcd_format::EncodeNumber(id);
  return ids.empty() ? 0 : HashToId(ids);
}

}  // namespace quorate::convert
