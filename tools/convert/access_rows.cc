#include "tools/convert/access_rows.h"

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "client/proto/limits.h"
#include "client/types/access.h"
#include "src/etcd_access/policy.h"
#include "src/etcd_format/schema.h"
#include "src/etcd_format/stored.pb.h"
#include "storage/state/access/access_control.h"
#include "tools/convert/etcd_file.h"

namespace quorate::convert {
namespace {

// Bounds the memory for a policy that cannot fit anyway.
constexpr std::size_t kMaxStoredPolicyBytes = 4 * wire::kMaxAccessBytes;

// An empty state that keeps the rows written to it.
class RowCollector final : public storage::KeySpace {
 public:
  explicit RowCollector(std::map<std::string, std::string>& rows) : rows_(rows) {}

  void PutRow(std::string_view name, std::string_view value) override {
    rows_[std::string(name)] = value;
  }
  void DeleteRow(std::string_view /*name*/) override {}
  void Put(std::string_view /*key*/, const storage::RecordHead& /*head*/,
           std::string_view /*value*/) override {}
  void Delete(std::string_view /*key*/) override {}
  Result<std::optional<storage::Record>> Get(std::string_view /*key*/) const override {
    return std::nullopt;
  }
  Result<std::optional<std::string>> GetRow(std::string_view /*name*/) const override {
    return std::nullopt;
  }
  Result<std::unique_ptr<storage::Cursor>> NewCursor(storage::Family /*family*/,
                                                     std::string_view /*first*/,
                                                     std::string_view /*last*/) const override {
    return Fail(ErrorCode::kInvalid, "collected rows cannot be scanned");
  }

 private:
  std::map<std::string, std::string>& rows_;
};

Status AddUser(std::string_view name, std::string_view stored, etcd_access::Policy& policy) {
  etcd_format::stored::User user;
  if (!ParseStored(stored, user) || user.name() != name) return Damaged("a user is invalid");
  if (user.options().no_password()) user.clear_password();
  policy.users.push_back(
      {user.name(), user.password(), {user.roles().begin(), user.roles().end()}});
  return {};
}

Status AddRole(std::string_view name, std::string_view stored, etcd_access::Policy& policy) {
  etcd_format::stored::Role role;
  if (!ParseStored(stored, role) || role.name() != name) return Damaged("a role is invalid");
  policy.roles.push_back({role.name(), {}});
  for (const etcd_format::stored::Permission& one : role.permissions()) {
    // etcd stores a permission of an unknown type, but it allows nothing.
    if (!etcd_format::stored::Permission::Type_IsValid(one.type())) continue;
    policy.roles.back().permissions.push_back(
        {static_cast<etcd_access::PermissionType>(one.type()), one.key(), one.range_end()});
  }
  return {};
}

// Returns false if the policy is too large to read completely.
Result<bool> ReadPolicy(const BoltReader& file, etcd_access::Policy& policy) {
  std::size_t bytes = 0;
  const auto read = [&](std::string_view bucket, auto add) {
    return file.ForEach(bucket, [&](std::string_view name, std::string_view stored) {
      bytes += stored.size();
      return bytes <= kMaxStoredPolicyBytes ? add(name, stored, policy) : Status();
    });
  };
  QUORATE_RETURN_IF_ERROR(read(etcd_format::kUsersBucket, AddUser));
  QUORATE_RETURN_IF_ERROR(read(etcd_format::kRolesBucket, AddRole));
  const auto read_switch = [&](std::string_view key, std::string_view value) {
    if (key == etcd_format::kAuthEnabledKey) policy.enabled = !value.starts_with('\0');
    return Status();
  };
  QUORATE_RETURN_IF_ERROR(file.ForEach(etcd_format::kAuthBucket, read_switch));
  return bytes <= kMaxStoredPolicyBytes;
}

}  // namespace

Result<AccessRows> ConvertAccess(const BoltReader& file, std::uint64_t revision) {
  const std::string too_large =
      "the users and roles exceed the limit of " + std::to_string(wire::kMaxAccessBytes) + " bytes";
  etcd_access::Policy policy{};
  const Result<bool> complete = ReadPolicy(file, policy);
  if (!complete) return Forward(complete);
  if (!*complete) return AccessRows{.problems = {too_large}};
  AccessRows access{policy.enabled, policy.users.size(), policy.roles.size()};
  if (!access.enforced && access.users == 0 && access.roles == 0) return access;

  etcd_access::Conversion conversion = etcd_access::ToNative(policy, /*history_prefix=*/"");
  access.problems = std::move(conversion.problems);
  access.warnings = std::move(conversion.warnings);
  wire::Command command;
  *command.mutable_change_access() = internal::ToWire(conversion.change);
  RowCollector rows(access.rows);
  storage::Applied applied;
  applied.index = revision;
  storage::AccessStore().Execute(command, storage::AccessRules{}, rows, applied);
  if (applied.outcome == storage::Outcome::kTooManyUsers) access.problems.push_back(too_large);
  if (access.rows.empty() && access.problems.empty()) {
    access.problems.emplace_back("authentication is enabled, but no user has the role root");
  }
  return access;
}

}  // namespace quorate::convert
