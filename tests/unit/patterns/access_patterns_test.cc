// Changes of users and roles, with each reply lost or late.
#include <filesystem>
#include <fstream>
#include <string>

#include "client/testing/process/node_process.h"
#include "tests/unit/patterns/busy_client.h"

namespace quorate::patterns::access_patterns_test {
namespace {

// Only `quorated --dev` has users without TLS, and it rejects two flags of a test cluster.
constexpr const char* kDevScript = R"(
for argument; do
  shift
  case "$previous $argument" in
    *" --cluster" | *" --data-dir" | "--data-dir "*) ;;
    "--cluster "*) set -- "$@" --peer-addr "${argument#1=}" ;;
    *) set -- "$@" "$argument" ;;
  esac
  previous=$argument
done
exec "${0%/*}/quorated" --dev "$@"
)";

std::string WriteDevScript(const std::string& directory) {
  const std::string server = testing::internal::FindServerProgram("", QUORATED_LOCATION);
  std::filesystem::create_symlink(std::filesystem::absolute(server), directory + "/quorated");
  std::string script = directory + "/dev";
  std::ofstream(script) << "#!/bin/sh" << kDevScript;
  std::filesystem::permissions(script, std::filesystem::perms::owner_all);
  return script;
}

class AccessPatterns : public BusyClient {
 protected:
  // The script is needed only until the node runs.
  AccessPatterns()
      : BusyClient(
            {.quorated = WriteDevScript(ScratchDirectory::Create("quorate-script").value()->path()),
             .history = std::nullopt}) {}
};

// Adds a grant to the only role, unless an earlier attempt has done so.
Result<bool> AddGrant(Client& client, const std::string& prefix, const CallOptions& options) {
  const Result<Access> access = client.ReadAccess(options);
  if (!access) return std::unexpected(access.error());
  Role role = access->roles.at(0);
  if (!role.grants.empty() && role.grants.back().prefix == prefix) return false;
  role.grants.push_back({.prefix = prefix, .read = true});
  const auto changed = client.ChangeAccess({.roles = {role}, .based_on = *access}, options);
  return changed.transform([](const WriteReply&) { return true; });
}

TEST_F(AccessPatterns, ReadAgainAndRetry) {
  WithEachFault([&](const std::string& prefix) {
    direct.ChangeAccess({.roles = {{.name = "app"}}}).value();
    const AccessChange stale{.roles = {{.name = "app"}}, .based_on = direct.ReadAccess().value()};
    AddGrant(direct, "concurrent/", {}).value();
    EXPECT_FALSE(client.ChangeAccess(stale));
    const auto add = [&](auto timeout) { return AddGrant(client, prefix, {timeout}); };
    auto added = RetryUntilFinal(add);
    if (!added && added.error().code == ErrorCode::kCompareFailed) added = RetryUntilFinal(add);
    added.value();
    EXPECT_EQ(direct.ReadAccess().value().roles.at(0).grants.size(), 2U);
  });
}

}  // namespace
}  // namespace quorate::patterns::access_patterns_test
