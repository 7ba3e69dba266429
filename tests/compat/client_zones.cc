// The status fields for zones and leader priorities of 0.4.0, and for the etcd port of 0.6.0.
// Compiling this file is the test.
#include <type_traits>

#include "quorate/access.h"
#include "quorate/members.h"
#include "quorate/options.h"
#include "quorate/status.h"

namespace quorate::compat_zones {

static_assert(std::is_same_v<decltype(NodeStatus::zone), std::string>);
static_assert(std::is_same_v<decltype(NodeStatus::leader_priority), std::uint32_t>);
static_assert(std::is_same_v<decltype(NodeStatus::priority_suspended), std::chrono::milliseconds>);
static_assert(std::is_same_v<decltype(PeerStatus::zone), std::string>);
static_assert(std::is_same_v<decltype(PeerStatus::leader_priority), std::uint32_t>);
static_assert(std::is_same_v<decltype(PeerStatus::not_leader_reason), std::string>);

static_assert(std::is_same_v<decltype(MemberInfo::etcd_url), std::string>);
static_assert(std::is_same_v<decltype(MemberInfo::http_url), std::string>);
static_assert(std::is_same_v<decltype(NodeStatus::etcd_url), std::string>);
static_assert(std::is_same_v<decltype(PeerStatus::etcd_url), std::string>);
static_assert(std::is_same_v<decltype(PeerStatus::out_of_space), bool>);
static_assert(std::is_same_v<decltype(Access::token_keys), std::map<std::string, std::string>>);

static_assert(std::is_same_v<decltype(NodeStatus::feature_hold), std::uint32_t>);  // 0.10.0

}  // namespace quorate::compat_zones
