#include "src/etcd_api/json/routes.h"

namespace quorate::etcd_api::json {
namespace {

constexpr Route kRoutes[] = {
    {"kv/range", "/etcdserverpb.KV/Range", "Range"},
    {"kv/put", "/etcdserverpb.KV/Put", "Put"},
    {"kv/deleterange", "/etcdserverpb.KV/DeleteRange", "DeleteRange"},
    {"kv/txn", "/etcdserverpb.KV/Txn", "Txn"},
    {"kv/compaction", "/etcdserverpb.KV/Compact", "Compaction"},
    {"watch", "/etcdserverpb.Watch/Watch", "Watch"},
    {"lease/grant", "/etcdserverpb.Lease/LeaseGrant", "LeaseGrant"},
    // The body holds all requests, so this stream ends once they are answered.
    {"lease/keepalive", "/etcdserverpb.Lease/LeaseKeepAlive", "LeaseKeepAlive",
     /*long_running=*/false},
    {"lease/revoke", "/etcdserverpb.Lease/LeaseRevoke", "LeaseRevoke"},
    {"lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive", "LeaseTimeToLive"},
    {"lease/leases", "/etcdserverpb.Lease/LeaseLeases", "LeaseLeases"},
    {"kv/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke", "LeaseRevoke"},
    {"kv/lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive", "LeaseTimeToLive"},
    {"kv/lease/leases", "/etcdserverpb.Lease/LeaseLeases", "LeaseLeases"},
    {"lock/lock", "/v3lockpb.Lock/Lock", "Lock"},
    {"lock/unlock", "/v3lockpb.Lock/Unlock", "Unlock"},
    {"election/campaign", "/v3electionpb.Election/Campaign", "Campaign"},
    {"election/proclaim", "/v3electionpb.Election/Proclaim", "Proclaim"},
    {"election/leader", "/v3electionpb.Election/Leader", "Leader"},
    {"election/resign", "/v3electionpb.Election/Resign", "Resign"},
    {"election/observe", "/v3electionpb.Election/Observe", "Leader"},
    {"cluster/member/list", "/etcdserverpb.Cluster/MemberList", "MemberList"},
    {"cluster/member/add", "/etcdserverpb.Cluster/MemberAdd"},
    {"cluster/member/remove", "/etcdserverpb.Cluster/MemberRemove"},
    {"cluster/member/update", "/etcdserverpb.Cluster/MemberUpdate"},
    {"cluster/member/promote", "/etcdserverpb.Cluster/MemberPromote"},
    {"maintenance/alarm", "/etcdserverpb.Maintenance/Alarm", "Alarm"},
    {"maintenance/status", "/etcdserverpb.Maintenance/Status", "Status"},
    {"maintenance/defragment", "/etcdserverpb.Maintenance/Defragment", "Defragment"},
    {"maintenance/transfer-leadership", "/etcdserverpb.Maintenance/MoveLeader", "MoveLeader"},
    {"maintenance/hash", "/etcdserverpb.Maintenance/Hash", "Hash"},
    {"maintenance/hashkv", "/etcdserverpb.Maintenance/HashKV", "HashKV"},
    {"maintenance/snapshot", "/etcdserverpb.Maintenance/Snapshot", "Snapshot"},
    {"maintenance/downgrade", "/etcdserverpb.Maintenance/Downgrade"},
    {"auth/authenticate", "/etcdserverpb.Auth/Authenticate", "Authenticate"},
    {"auth/status", "/etcdserverpb.Auth/AuthStatus", "AuthStatus"},
    {"auth/enable", "/etcdserverpb.Auth/AuthEnable", "AuthEnable"},
    {"auth/disable", "/etcdserverpb.Auth/AuthDisable", "AuthDisable"},
    {"auth/user/add", "/etcdserverpb.Auth/UserAdd", "AuthUserAdd"},
    {"auth/user/get", "/etcdserverpb.Auth/UserGet", "AuthUserGet"},
    {"auth/user/list", "/etcdserverpb.Auth/UserList", "AuthUserList"},
    {"auth/user/delete", "/etcdserverpb.Auth/UserDelete", "AuthUserDelete"},
    {"auth/role/add", "/etcdserverpb.Auth/RoleAdd", "AuthRoleAdd"},
    {"auth/role/get", "/etcdserverpb.Auth/RoleGet", "AuthRoleGet"},
    {"auth/role/list", "/etcdserverpb.Auth/RoleList", "AuthRoleList"},
    {"auth/role/delete", "/etcdserverpb.Auth/RoleDelete", "AuthRoleDelete"},
    {"auth/user/changepw", "/etcdserverpb.Auth/UserChangePassword", "AuthUserChangePassword"},
    {"auth/user/grant", "/etcdserverpb.Auth/UserGrantRole", "AuthUserGrantRole"},
    {"auth/user/revoke", "/etcdserverpb.Auth/UserRevokeRole", "AuthUserRevokeRole"},
    {"auth/role/grant", "/etcdserverpb.Auth/RoleGrantPermission", "AuthRoleGrantPermission"},
    {"auth/role/revoke", "/etcdserverpb.Auth/RoleRevokePermission", "AuthRoleRevokePermission"},
};

}  // namespace

std::span<const Route> Routes() {
  return kRoutes;
}

std::optional<std::string_view> WithoutVersion(std::string_view path) {
  for (const std::string_view version : {"/v3/", "/v3beta/", "/v3alpha/"}) {
    if (path.starts_with(version)) return path.substr(version.size());
  }
  return std::nullopt;
}

const Route* FindRoute(std::string_view path) {
  const std::string_view rest = WithoutVersion(path).value_or("");
  for (const Route& route : kRoutes) {
    if (route.path == rest) return &route;
  }
  return nullptr;
}

}  // namespace quorate::etcd_api::json
