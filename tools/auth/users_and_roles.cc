// quorate user, role, access and whoami: manage users, roles and permissions (RBAC).
#include <algorithm>
#include <array>
#include <cstdio>
#include <format>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/tls/password.h"
#include "tools/auth/show_access.h"
#include "tools/common/command.h"
#include "tools/common/credential_files.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

struct UserArguments {
  std::string name;
  std::vector<std::string> roles;
  bool new_secret = false;
  std::string new_secret_file;
  std::string secret_from_file;
  bool no_secret = false;
  std::string limits_text;
};

struct RoleArguments {
  std::string name;
  bool administers = false;
  bool backup = false;
  std::vector<std::string> grants;
  std::vector<std::string> all_keys_grants;
  bool yes = false;
};

// Parsing and formatting.

// The grant covers all keys.
std::optional<Grant> ParsePermissions(std::string_view permissions) {
  Grant grant;
  while (!permissions.empty()) {
    const std::string_view permission = permissions.substr(0, permissions.find(','));
    permissions.remove_prefix(std::min(permissions.size(), permission.size() + 1));
    bool* const flag = permission == "read"    ? &grant.read
                       : permission == "write" ? &grant.write
                       : permission == "watch" ? &grant.watch
                                               : nullptr;
    if (flag == nullptr) return std::nullopt;
    *flag = true;
  }
  if (!grant.read && !grant.write && !grant.watch) return std::nullopt;
  return grant;
}

Parsed<Grant> ParseGrant(const std::string& text) {
  const std::size_t colon = text.find(':');
  std::optional<Grant> grant = ParsePermissions(std::string_view(text).substr(0, colon));
  if (!grant || colon == std::string::npos) {
    return std::unexpected(Quoted(text) + " is not PERMISSIONS:PREFIX, such as read,write:shop/");
  }
  grant->prefix = Unescape(std::string_view(text).substr(colon + 1));
  return *grant;
}

ExitCode ReportAccessChange(const Settings& settings, const Result<WriteReply>& result,
                            const std::string& text, std::FILE* out = stdout) {
  if (!result) return Report(settings, Json(), result.error());
  if (settings.json) {
    PrintJsonReply(settings, {{"index", result->revision}, {"error", nullptr}}, "change_access");
  } else {
    std::fputs(std::format("{} (index {})\n", text, result->revision).c_str(), out);
  }
  return kExitOk;
}

bool ParseUserLimits(const std::string& limits, UserLimits& out) {
  // requests=100,bytes=1MiB,connections=5,watches=10
  std::string_view remaining = limits;
  while (!remaining.empty()) {
    const std::string_view one = remaining.substr(0, remaining.find(','));
    remaining.remove_prefix(std::min(remaining.size(), one.size() + 1));
    const std::size_t equals = one.find('=');
    if (equals == std::string_view::npos) return false;
    const auto number = ParseSize(std::string(one.substr(equals + 1)));
    const std::string_view name = one.substr(0, equals);
    if (!number || (name != "bytes" && *number > 0xffffffff)) return false;
    if (name == "requests") {
      out.requests_per_second = static_cast<std::uint32_t>(*number);
    } else if (name == "bytes") {
      out.bytes_per_second = *number;
    } else if (name == "connections") {
      out.connections = static_cast<std::uint32_t>(*number);
    } else if (name == "watches") {
      out.watches = static_cast<std::uint32_t>(*number);
    } else {
      return false;
    }
  }
  return true;
}

// Returns the user with the arguments applied. Settings that are not given keep their values.
User UpdatedUser(const Access& current, const UserArguments& arguments) {
  User user{.name = arguments.name};
  for (const User& one : current.users) {
    if (one.name == user.name) user = one;
  }
  if (!arguments.roles.empty()) user.roles = arguments.roles;
  if (!arguments.limits_text.empty()) ParseUserLimits(arguments.limits_text, user.limits);
  if (arguments.no_secret) user.has_secret = false;
  if (arguments.new_secret) user.secret = tls::GeneratePassword();
  if (!arguments.new_secret_file.empty()) user.secret = arguments.secret_from_file;
  return user;
}

// A change can succeed with such a name if the user already had it.
void LeaveOutMissingRoles(const Access& current, User& user) {
  std::erase_if(user.roles, [&](const std::string& role) {
    const bool missing = std::ranges::count(current.roles, role, &Role::name) == 0;
    if (missing) PrintError("warning: role " + role + " does not exist, so it grants nothing");
    return missing;
  });
}

// Applies the change that `plan` derives from the current policy, and plans again after a conflict.
Result<WriteReply> ChangeCurrentAccess(const Settings& settings,
                                       const std::function<AccessChange(const Access&)>& plan) {
  // A conflict means that another change has succeeded, so this many callers all get a turn.
  constexpr std::size_t kMaxPolicies = 1'000;
  constexpr int kMaxRetries = 10;  // with the same policy, which a lagging node keeps showing
  Client client(settings.client_options());
  std::map<std::uint64_t, int> conflicts;  // by the index of the policy
  while (true) {
    const auto current = client.ReadAccess({.node = settings.node});
    if (!current) return std::unexpected(current.error());
    AccessChange change = plan(*current);
    change.based_on = *current;
    auto result = client.ChangeAccess(change, {.node = settings.node});
    if (result || result.error().code != ErrorCode::kCompareFailed ||
        ++conflicts[current->index] > kMaxRetries || conflicts.size() >= kMaxPolicies) {
      return result;
    }
  }
}

ExitCode SetUser(const Settings& settings, const UserArguments& arguments) {
  const std::array choices = {arguments.new_secret, !arguments.new_secret_file.empty(),
                              arguments.no_secret};
  if (std::ranges::count(choices, true) > 1) {
    PrintError("give only one of --new-secret, --new-secret-file and --no-secret");
    return kExitUsage;
  }
  Access before;
  User user;
  const auto result = ChangeCurrentAccess(settings, [&](const Access& current) {
    before = current;
    user = UpdatedUser(current, arguments);
    return AccessChange{.users = {user}};
  });
  if (result) LeaveOutMissingRoles(before, user);
  const ExitCode code = ReportAccessChange(
      settings, result, "user " + user.name + " has the roles " + JoinNames(user.roles),
      arguments.new_secret ? stderr : stdout);
  if (code == kExitOk && arguments.new_secret) {
    std::fputs("generated password (it cannot be shown again):\n", stderr);
    std::println(std::cout, "{}", user.secret);
  }
  return code;
}

struct AccessRemoval {
  Result<WriteReply> result;
  std::optional<Access> before;  // The policy to which the removal applied, if it is known.
};

AccessRemoval RemoveFromAccess(const Settings& settings, const AccessChange& change) {
  Access before;
  const auto result = ChangeCurrentAccess(settings, [&](const Access& current) {
    before = current;
    return change;
  });
  if (result) return {result, before};
  if (result.error().code != ErrorCode::kCompareFailed) return {result, std::nullopt};
  // A node that shows an old policy must not prevent a revocation.
  Client client(settings.client_options());
  return {client.ChangeAccess(change, {.node = settings.node}), std::nullopt};
}

ExitCode ReportAccessRemoval(const Settings& settings, const Result<WriteReply>& result,
                             const std::string& subject, bool missing) {
  if (!missing) return ReportAccessChange(settings, result, subject + " no longer exists");
  if (settings.json) ReportAccessChange(settings, result, "");
  PrintError(subject + " does not exist: nothing was removed");
  return kExitNotFound;
}

ExitCode RemoveUser(const Settings& settings, const std::string& name) {
  const auto [result, before] = RemoveFromAccess(settings, {.removed_users = {name}});
  const bool missing = before && std::ranges::count(before->users, name, &User::name) == 0;
  return ReportAccessRemoval(settings, result, "user " + name, missing);
}

ExitCode RemoveRole(const Settings& settings, const std::string& name) {
  const auto [result, before] = RemoveFromAccess(settings, {.removed_roles = {name}});
  const bool missing = before && std::ranges::count(before->roles, name, &Role::name) == 0;
  return ReportAccessRemoval(settings, result, "role " + name, missing);
}

ExitCode SetRole(const Settings& settings, const RoleArguments& arguments) {
  Role role{
      .name = arguments.name, .administers = arguments.administers, .backup = arguments.backup};
  for (const std::string& grant : arguments.grants) role.grants.push_back(*ParseGrant(grant));
  for (const Grant& grant : role.grants) {
    if (!grant.prefix.empty() || arguments.yes) continue;
    PrintError("the grant '" + DescribeGrant(grant) +
               "' has an empty prefix, so it would cover all keys. Add --yes to confirm, or use "
               "--grant-all-keys");
    return kExitUsage;
  }
  for (const std::string& permissions : arguments.all_keys_grants) {
    role.grants.push_back(*ParsePermissions(permissions));
  }
  Client client(settings.client_options());
  return ReportAccessChange(settings,
                            client.ChangeAccess({.roles = {role}}, {.node = settings.node}),
                            "role " + role.name + " allows " + DescribePermissions(role));
}

// Whether the caller is still an administrator once permissions are enforced.
bool StaysAdministrator(const Access& access) {
  if (access.asked_by == "*") return true;
  const auto self = std::find_if(access.users.begin(), access.users.end(),
                                 [&](const User& one) { return one.name == access.asked_by; });
  if (self == access.users.end()) return false;
  return std::any_of(access.roles.begin(), access.roles.end(), [&](const Role& role) {
    return role.administers && std::count(self->roles.begin(), self->roles.end(), role.name) > 0;
  });
}

// `node` has applied the change.
void WarnIfLockedOut(Client& client, std::uint64_t node) {
  const auto current = client.ReadAccess({.node = node});
  if (!current || StaysAdministrator(*current)) return;
  PrintError("warning: you (" + (current->asked_by.empty() ? "anonymous" : current->asked_by) +
             ") no longer administer this cluster. To undo this, run `quorate access off` as an "
             "administrator or with a member's certificate");
}

ExitCode Enforce(const Settings& settings, bool on) {
  Client client(settings.client_options());
  const auto result = client.ChangeAccess({.enforced = on}, {.node = settings.node});
  if (result && on) WarnIfLockedOut(client, result->certificate.node);
  return ReportAccessChange(settings, result,
                            on ? "access control is on: permissions are enforced"
                               : "access control is off: admitted clients have full access");
}

Command ShowHelp(const Syntax& syntax) {
  return {.syntax = syntax, .run = [syntax](const Settings&, Interrupt&) {
            std::fputs(syntax.Help().c_str(), stderr);
            return kExitUsage;
          }};
}

std::vector<Command> AddUser(Syntax app) {
  const auto arguments = std::make_shared<UserArguments>();
  Syntax user = app.Subcommand("user", "Manage users");
  user.Footer(
      "Users and roles require a cluster with TLS.\n"
      "Examples:\n"
      "  quorate user set anna --roles operators\n"
      "  quorate user list\n"
      "  quorate user remove anna");
  Syntax list = user.Subcommand("list", "List users with their roles and quotas");
  list.Footer(
      "Administrators see all users. Other users see only themselves.\n"
      "Examples:\n"
      "  quorate user list\n"
      "  quorate user list --json | jq -r '.users[].name'");
  Syntax set = user.Subcommand("set", "Create or update a user");
  set.Option("name", arguments->name, "User name, as in the client certificate or --user")
      .Required()
      .NotInConfig();
  set.Option("--roles", arguments->roles,
             "Assign these comma-separated roles, which must exist. The user has the permissions "
             "of all of them")
      .SeparatedBy(',')
      .NotInConfig();
  set.Option("--limits", arguments->limits_text,
             "Set per-node quotas: requests=N and bytes=SIZE per second, connections=N, watches=N "
             "(0: unlimited)")
      .Check(
          [](const std::string& text) {
            UserLimits limits;
            return ParseUserLimits(text, limits)
                       ? ""
                       : Quoted(text) + " is not a list of quotas, such as requests=100,bytes=1MiB";
          },
          "LIMITS")
      .NotInConfig();
  set.Flag("--new-secret", arguments->new_secret,
           "Generate a password and print it on stdout. With --json, it follows the JSON line")
      .NotInConfig();
  AddSecretFileOption(set, "--new-secret-file", arguments->new_secret_file,
                      arguments->secret_from_file,
                      "Set the password to the first line of this file")
      .NotInConfig();
  set.Flag("--no-secret", arguments->no_secret,
           "Remove the password, so that the user needs a client certificate")
      .NotInConfig();
  set.Footer(
      "Settings that you omit keep their current values.\n"
      "Examples:\n"
      "  quorate user set anna --roles operators\n"
      "  quorate user set shop --roles shop --limits requests=5000,connections=20\n"
      "  quorate user set sensor --roles shop --new-secret > sensor.password");
  Syntax remove = user.Subcommand("remove", "Delete a user");
  remove.Option("name", arguments->name, "User name").Required().NotInConfig();
  remove.Footer("Exit codes: 0 removed, 3 no such user.\nExamples:\n  quorate user remove sensor");
  return {{.syntax = list,
           .run = [](const Settings& settings, Interrupt&) { return ListUsers(settings); }},
          {.syntax = set,
           .run = [arguments](const Settings& settings,
                              Interrupt&) { return SetUser(settings, *arguments); }},
          {.syntax = remove,
           .run = [arguments](const Settings& settings,
                              Interrupt&) { return RemoveUser(settings, arguments->name); }},
          ShowHelp(user)};
}

std::vector<Command> AddRole(Syntax app) {
  const auto arguments = std::make_shared<RoleArguments>();
  Syntax role = app.Subcommand("role", "Manage roles and their permissions");
  role.Footer(
      "Users and roles require a cluster with TLS.\n"
      "Examples:\n"
      "  quorate role set audit --grant-all-keys read\n"
      "  quorate role list\n"
      "  quorate role remove audit");
  Syntax list = role.Subcommand("list", "List roles with their permissions");
  list.Footer(
      "Administrators see all roles. Other users see only their own roles.\n"
      "Examples:\n"
      "  quorate role list\n"
      "  quorate role list --json | jq -r '.roles[].name'");
  Syntax set = role.Subcommand("set", "Create a role or replace its permissions");
  set.Option("name", arguments->name, "Role name").Required().NotInConfig();
  set.Flag("--administers", arguments->administers,
           "Grant administrator permission: all keys, membership, backups and users")
      .NotInConfig();
  set.Flag("--backup", arguments->backup,
           "Grant permission to take backups, which contain all keys and password hashes")
      .NotInConfig();
  set.Option("--grant", arguments->grants,
             "Grant read, write or watch permission on a key prefix. Repeat for each prefix")
      .Check(
          [](const std::string& text) {
            const auto grant = ParseGrant(text);
            return grant ? "" : grant.error();
          },
          "PERMISSIONS:PREFIX")
      .NotInConfig();
  set.Option("--grant-all-keys", arguments->all_keys_grants,
             "Grant read, write or watch permission on all keys")
      .Check(
          [](const std::string& text) {
            return ParsePermissions(text)
                       ? ""
                       : Quoted(text) + " is not a list of permissions, such as read,watch";
          },
          "PERMISSIONS")
      .NotInConfig();
  set.Flag("--yes", arguments->yes, "Confirm a --grant with an empty prefix, which covers all keys")
      .NotInConfig();
  set.Footer(
      "A write that compares or returns a value also requires read permission.\n"
      "Examples:\n"
      "  quorate role set operators --administers\n"
      "  quorate role set backups --backup\n"
      "  quorate role set shop --grant read,write,watch:shop/ --grant read:prices/\n"
      "  quorate role set audit --grant-all-keys read");
  Syntax remove = role.Subcommand("remove", "Delete a role");
  remove.Option("name", arguments->name, "Role name").Required().NotInConfig();
  remove.Footer(
      "Its users lose it, and do not get a later role with the same name.\n"
      "Exit codes: 0 removed, 3 no such role.\n"
      "Examples:\n  quorate role remove audit");
  return {{.syntax = list,
           .run = [](const Settings& settings, Interrupt&) { return ListRoles(settings); }},
          {.syntax = set,
           .run = [arguments](const Settings& settings,
                              Interrupt&) { return SetRole(settings, *arguments); }},
          {.syntax = remove,
           .run = [arguments](const Settings& settings,
                              Interrupt&) { return RemoveRole(settings, arguments->name); }},
          ShowHelp(role)};
}

Command AddEnforce(Syntax app) {
  const auto state = std::make_shared<std::string>();
  Syntax access = app.Subcommand("access", "Enable or disable role-based access control");
  access.Option("state", *state, "on enforces permissions, off gives admitted clients full access")
      .Required()
      .OneOf({"on", "off"})
      .NotInConfig();
  access.Footer(
      "Before enabling access control, create an administrator and a user for each application\n"
      "(see `quorate role set` and `quorate user set`). A member certificate always has full "
      "access\n"
      "and can disable access control again.\n"
      "Examples:\n"
      "  quorate access on\n"
      "  quorate access off");
  return {.syntax = access, .run = [state](const Settings& settings, Interrupt&) {
            return Enforce(settings, *state == "on");
          }};
}

}  // namespace

std::vector<Command> AddAccess(Syntax app) {
  Syntax whoami = app.Subcommand("whoami", "Show your authenticated user and permissions");
  whoami.Footer(
      "Examples:\n"
      "  quorate whoami\n"
      "  quorate whoami --json | jq -r .asked_by");
  std::vector<Command> all = {
      {.syntax = whoami,
       .run = [](const Settings& settings, Interrupt&) { return WhoAmI(settings); }},
      AddEnforce(app)};
  for (auto& commands : {AddUser(app), AddRole(app)}) {
    all.insert(all.end(), commands.begin(), commands.end());
  }
  return all;
}

}  // namespace quorate::tools
