#include "src/server/protocol/leader_validation.h"

#include <cstdint>
#include <format>
#include <string>
#include <vector>

#include "src/server/protocol/errors.h"
#include "src/server/protocol/required_feature.h"

namespace quorate::server {
namespace {

// Returns the incarnation in which the command's session was opened, or 0 if the command has no
// session or does not say.
std::uint64_t IncarnationOf(const wire::Command& command) {
  if (command.has_keep_session()) return command.keep_session().incarnation();
  if (command.has_close_session()) return command.close_session().incarnation();
  return command.session().incarnation();
}

// Session ids and compaction indexes are log indexes, which mean something else in another
// incarnation.
Validation<wire::Error> ValidateIncarnation(const wire::Command& command, std::uint64_t current) {
  const auto differs = [current](std::uint64_t named) {
    return current != 0 && named != 0 && named != current;
  };
  if (const std::uint64_t opened_in = IncarnationOf(command); differs(opened_in)) {
    return std::unexpected(MakeError(
        wire::SESSION_EXPIRED,
        std::format("the session was opened in incarnation {:016x}, and the cluster has since been "
                    "recreated or restored from a backup. This attempt was not executed: open a "
                    "new session",
                    opened_in)));
  }
  if (const std::uint64_t named = command.compact_history().incarnation(); differs(named)) {
    return std::unexpected(MakeError(
        wire::DIVERGED,
        std::format("the token is from incarnation {:016x}, but this cluster is incarnation "
                    "{:016x}. The cluster was restored from a backup or recreated, so discard the "
                    "token",
                    named, current),
        HistoryMismatch{current, named}));
  }
  return {};
}

std::string NameEachNode(const std::vector<raft::NodeId>& ids) {
  std::string names;
  for (const raft::NodeId id : ids) {
    if (!names.empty()) names += id == ids.back() ? " and " : ", ";
    names += std::format("node {}", id);
  }
  return names;
}

// Names the members that keep the cluster below the feature version.
std::string MissingFeatureReason(const raft::Raft& core, std::uint32_t version) {
  std::vector<raft::NodeId> old;
  std::vector<raft::NodeId> held;
  for (const raft::Member& member : core.configuration().members) {
    if (core.FeaturesOf(member.id) < version) {
      old.push_back(member.id);
    } else if (core.OfferOf(member.id) < version) {
      held.push_back(member.id);
    }
  }
  if (!old.empty()) {
    return "a release that supports it on every member: " + NameEachNode(old) +
           (old.size() == 1 ? " runs an older one, or has not contacted the current leader. "
                              "Upgrade or start that node"
                            : " run an older one, or have not contacted the current leader. "
                              "Upgrade or start those nodes") +
           (held.empty() ? "" : ", and remove --hold-feature-version from " + NameEachNode(held));
  }
  if (!held.empty()) {
    return std::format(
        "feature version {}, but the cluster is held at {} by --hold-feature-version on {}. "
        "Removing that setting and restarting releases the hold, and ends the option of a rollback",
        version, core.configuration().feature_version, NameEachNode(held));
  }
  return std::format(
      "feature version {}, which takes effect once every member follows the leader. Retry in a "
      "second, or check `quorate status`",
      version);
}

Validation<wire::Error> ValidateFeatureVersion(const wire::Command& command,
                                               const raft::Raft& core) {
  const std::uint32_t active = core.configuration().feature_version;
  if (active >= raft::kFeatureVersion) return {};
  const RequiredFeature required = RequiredFeatureOf(command);
  if (active >= required.version) return {};
  return std::unexpected(MakeError(
      wire::UNSUPPORTED, wire::CAUSE_FEATURE_VERSION,
      std::format("{} requires {}", required.name, MissingFeatureReason(core, required.version))));
}

}  // namespace

Validation<wire::Error> ValidateAtLeader(const wire::Command& command, const raft::Raft& core) {
  if (core.role() != raft::Role::kLeader) return {};
  if (auto valid = ValidateIncarnation(command, core.incarnation()); !valid) return valid;
  return ValidateFeatureVersion(command, core);
}

}  // namespace quorate::server
