#include "tools/auth/show_access.h"

#include <algorithm>
#include <functional>
#include <iostream>
#include <iterator>
#include <utility>

#include "src/format/column_width.h"
#include "tools/common/output.h"
#include "tools/common/padding.h"

namespace quorate::tools {
namespace {

template <typename AnyGrant>
std::string PermissionNames(const AnyGrant& grant) {
  std::string text;
  for (const auto& [has, name] :
       {std::pair(grant.read, "read"), {grant.write, "write"}, {grant.watch, "watch"}}) {
    if (has) text.append(text.empty() ? "" : ",").append(name);
  }
  return text;
}

// This form is not valid for --grant, which would take the range for a prefix.
std::string DescribeRangeGrant(const RangeGrant& grant) {
  if (!grant.last) return PermissionNames(grant) + " on key " + Escape(grant.first);
  if (grant.last->empty()) return PermissionNames(grant) + " from key " + Escape(grant.first);
  return PermissionNames(grant) + " on [" + Escape(grant.first) + ", " + Escape(*grant.last) + ")";
}

Json RangeGrantJson(const RangeGrant& grant) {
  Json json = {{"read", grant.read}, {"write", grant.write}, {"watch", grant.watch}};
  if (grant.last) {
    AddBytes(json, "first", grant.first);
    AddBytes(json, "last", *grant.last);
  } else {
    AddBytes(json, "key", grant.first);
  }
  return json;
}

std::string DescribeLimits(const UserLimits& limits) {
  std::vector<std::string> all;
  const auto add = [&all](std::uint64_t limit, const char* what) {
    if (limit != 0) all.push_back(Grouped(limit) + " " + what);
  };
  add(limits.requests_per_second, "requests/s");
  add(limits.bytes_per_second, "bytes/s");
  add(limits.connections, "connections");
  add(limits.watches, "watches");
  return all.empty() ? "-" : JoinNames(all);
}

Json AsJson(const Access& access) {
  Json json;
  json["asked_by"] = access.asked_by.empty() ? Json() : Json(access.asked_by);
  json["administers"] = access.administers;
  json["enforced"] = access.enforced;
  json["index"] = access.index;
  json["users"] = Json::array();
  for (const User& user : access.users) {
    json["users"].push_back({{"name", user.name},
                             {"roles", user.roles},
                             {"has_secret", user.has_secret},
                             {"requests_per_second", user.limits.requests_per_second},
                             {"bytes_per_second", user.limits.bytes_per_second},
                             {"connections", user.limits.connections},
                             {"watches", user.limits.watches}});
  }
  json["roles"] = Json::array();
  for (const Role& role : access.roles) {
    Json one = {{"name", role.name}, {"administers", role.administers}, {"grants", Json::array()}};
    if (role.backup) one["backup"] = true;
    for (const Grant& grant : role.grants) {
      Json allowed = {{"read", grant.read}, {"write", grant.write}, {"watch", grant.watch}};
      AddBytes(allowed, "prefix", grant.prefix);
      one["grants"].push_back(std::move(allowed));
    }
    for (const RangeGrant& grant : role.ranges) one["ranges"].push_back(RangeGrantJson(grant));
    json["roles"].push_back(std::move(one));
  }
  json["error"] = nullptr;
  return json;
}

// Prints the access control state as JSON or with `print`, or prints the error.
ExitCode ShowAccess(const Settings& settings, const Result<Access>& access,
                    const std::function<void(const Access&)>& print) {
  if (!access) return Report(settings, Json(), access.error());
  settings.json ? PrintJsonReply(settings, AsJson(*access)) : print(*access);
  return kExitOk;
}

// A node answers from its own copy of the policy, which may lack a completed change. Unless the
// caller has named a node, this asks one that has just served a strong read.
Result<Access> ReadFreshAccess(const Settings& settings) {
  Client client(settings.client_options());
  if (settings.node != 0) return client.ReadAccess({.node = settings.node});
  const Result<HistoryPage> read = client.ReadHistory();  // needs no permission for any key
  if (!read) return std::unexpected(read.error());
  return client.ReadAccess({.node = read->certificate.node});
}

void PrintIfNotEnforced(const Access& access) {
  if (!access.enforced) {
    std::println(std::cout, "not enforced: everybody may do everything (quorate access on)");
  }
}

}  // namespace

std::string JoinNames(const std::vector<std::string>& names) {
  std::string all;
  for (const std::string& name : names) all.append(all.empty() ? "" : ", ").append(name);
  return all;
}

std::string DescribeGrant(const Grant& grant) {
  return PermissionNames(grant) + ":" + Escape(grant.prefix);
}

std::string DescribePermissions(const Role& role) {
  if (role.administers) return "everything";
  std::vector<std::string> grants;
  if (role.backup) grants.emplace_back("backups");
  std::transform(role.grants.begin(), role.grants.end(), std::back_inserter(grants), DescribeGrant);
  for (const RangeGrant& grant : role.ranges) grants.push_back(DescribeRangeGrant(grant));
  return grants.empty() ? "nothing" : JoinNames(grants);
}

ExitCode WhoAmI(const Settings& settings) {
  Client client(settings.client_options());
  return ShowAccess(settings, client.ReadAccess({.node = settings.node}), [](const Access& access) {
    const std::string& user = access.asked_by;
    if (user == "*") {
      std::println(std::cout, "cluster member (full access)");
    } else if (user.empty()) {
      std::println(std::cout, "nobody: no client's certificate, and no name with a secret");
    } else {
      std::println(std::cout, "{}", user);
    }
    const auto self = std::find_if(access.users.begin(), access.users.end(),
                                   [&](const User& one) { return one.name == user; });
    if (self == access.users.end()) {
      if (access.enforced && user != "*") std::println(std::cout, "not a user of this cluster");
      return PrintIfNotEnforced(access);
    }
    for (const Role& role : access.roles) {
      const auto& names = self->roles;
      if (std::find(names.begin(), names.end(), role.name) == names.end()) continue;
      std::println(std::cout, "  role {}: {}", role.name, DescribePermissions(role));
    }
    PrintIfNotEnforced(access);
  });
}

ExitCode ListUsers(const Settings& settings) {
  return ShowAccess(settings, ReadFreshAccess(settings), [](const Access& access) {
    const auto limits = [](const User& user) { return DescribeLimits(user.limits); };
    const int name_width = ColumnWidth(20, access.users, &User::name);
    const int limits_width = ColumnWidth(30, access.users, limits);
    std::println(std::cout, "{:{}}  {:6}  {:{}}  {}", "USER", name_width, "SECRET", "LIMITS",
                 limits_width, "ROLES");
    for (const User& user : access.users) {
      std::println(std::cout, "{}  {:6}  {:{}}  {}", PadToBytes(user.name, name_width),
                   user.has_secret ? "yes" : "-", limits(user), limits_width,
                   JoinNames(user.roles));
    }
    PrintIfNotEnforced(access);
  });
}

ExitCode ListRoles(const Settings& settings) {
  return ShowAccess(settings, ReadFreshAccess(settings), [](const Access& access) {
    const int name_width = ColumnWidth(20, access.roles, &Role::name);
    std::println(std::cout, "{:{}}  {}", "ROLE", name_width, "MAY");
    for (const Role& role : access.roles) {
      std::println(std::cout, "{}  {}", PadToBytes(role.name, name_width),
                   DescribePermissions(role));
    }
    PrintIfNotEnforced(access);
  });
}

}  // namespace quorate::tools
