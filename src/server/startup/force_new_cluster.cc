#include "src/server/startup/force_new_cluster.h"

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <format>
#include <string>
#include <string_view>
#include <utility>

#include "client/common/validation.h"
#include "src/node/recovery/force_new_cluster.h"
#include "src/node/recovery/restore.h"
#include "src/server/net/blocking_dial.h"
#include "src/server/startup/peer_routes.h"
#include "storage/files/checksummed_text.h"

namespace quorate::server {
namespace {

using storage::ErrorCode;
using storage::Fail;
using storage::Survivor;

// The operator confirms by typing at least this many digits of the directory's UUID.
constexpr std::size_t kConfirmationDigits = 8;
// For resolving or dialling a member that should be down, so it usually passes in full.
constexpr std::chrono::seconds kProbeTimeout{1};

bool MatchesUuid(const std::string& given, const std::string& uuid) {
  return given.size() >= kConfirmationDigits && uuid.starts_with(given);
}

// Any process that holds the connection counts, even if it does not reply. An immediate close is
// taken to be a proxy without a backend.
bool HasListener(const HostPort& address) {
  boost::asio::io_context io;
  auto connected = DialAndWait(io, address, kProbeTimeout);
  if (!connected) return false;
  boost::asio::ip::tcp::iostream stream(*std::move(connected));
  stream.expires_after(std::chrono::milliseconds(500));
  stream.get();
  return stream || stream.error() == boost::asio::error::timed_out;
}

Validation<storage::Error> ValidateOtherMembersAreDown(const Survivor& survivor,
                                                       const ServerOptions& options) {
  const raft::Configuration& members = survivor.configuration();
  for (const auto& [id, addresses] : BuildPeerRoutes({members, members}, options)) {
    for (const HostPort& address : addresses) {
      if (std::ranges::none_of(LookUpAndWait(address, kProbeTimeout), HasListener)) continue;
      return Fail(
          ErrorCode::kInvalid,
          std::format(
              "--recover-alone: a process is listening at {}, the address of node {}. No changes "
              "were made: if that node is running, it may still have a majority, and there would "
              "be two clusters. Stop it permanently first, and add it later as a new member",
              address.ToString(), id));
    }
  }
  return {};
}

std::unexpected<storage::Error> ConfirmationRequiredError(const Survivor& survivor,
                                                          const std::string& uuid,
                                                          const ServerOptions& options) {
  const raft::Position end = survivor.end();
  return Fail(
      ErrorCode::kInvalid,
      std::format(
          "--recover-alone made no changes, because '{}' is not the confirmation code of this data "
          "directory. It would force a new cluster with node {} as its only member, keeping the "
          "log up to index {} of term {}. Writes that only other members have would be lost "
          "permanently. Continue only if a majority will never return and no other surviving node "
          "has a newer log (compare the last term, then the last index, in `quorate-inspect log "
          "DIR`). To continue, start only this node with --recover-alone {}",
          options.recover_alone, options.id, end.index, end.term,
          uuid.substr(0, kConfirmationDigits)));
}

storage::Result<Survivor> OpenSurvivor(storage::FileSystem& files, const ServerOptions& options) {
  auto directory = storage::DataDir::Open(files, options.data_dir, {0, options.id});
  if (!directory && directory.error().code == ErrorCode::kNotFound) {
    return Fail(ErrorCode::kInvalid,
                "--recover-alone: " + options.data_dir +
                    " contains no data to recover. Check --data-dir, or omit the flag");
  }
  if (!directory) return storage::Forward(directory);
  auto node = storage::RecoverNode(files, **directory, options.log, [&](const std::string& path) {
    return storage::OpenDatabase(path, options.database);
  });
  if (!node) return storage::Forward(node);
  return Survivor{std::move(*directory), std::move(*node)};
}

}  // namespace

storage::Status ForceNewClusterIfRequested(storage::FileSystem& files, const ServerOptions& options,
                                           raft::Uuid uuid, Logger& log,
                                           StartupProgress& progress) {
  QUORATE_RETURN_IF_ERROR(storage::FinishForceNewCluster(files, options.data_dir));
  if (options.recover_alone.empty()) return {};
  const auto recovered_from = storage::RecoveredFrom(files, options.data_dir);
  if (!recovered_from) return storage::Forward(recovered_from);
  if (MatchesUuid(options.recover_alone, *recovered_from)) {
    log.Info("--recover-alone was already applied at an earlier start: remove the flag");
    return {};
  }
  progress.SetActivity("recovering the log and the database to force a new cluster");
  auto survivor = OpenSurvivor(files, options);
  if (!survivor) return storage::Forward(survivor);
  QUORATE_RETURN_IF_ERROR(
      storage::ValidateFeatureHold(options.replica.raft.feature_hold, survivor->configuration()));
  const std::string old_uuid = storage::Hex(survivor->directory->identity().uuid);
  if (!MatchesUuid(options.recover_alone, old_uuid))
    return ConfirmationRequiredError(*survivor, old_uuid, options);
  QUORATE_RETURN_IF_ERROR(ValidateOtherMembersAreDown(*survivor, options));
  const raft::Position end = survivor->end();
  const auto old_directory =
      storage::ForceNewCluster(files, *std::move(survivor), uuid, options.log, options.database);
  if (!old_directory) return storage::Forward(old_directory);
  log.Warn(
      "forced a new single-member cluster from this node's log. Later writes that other members "
      "acknowledged are lost. Existing session tokens, sessions and locks are no longer valid. The "
      "old directory is kept until you remove it",
      {{"last_index", end.index}, {"last_term", end.term}, {"old_directory", *old_directory}});
  return {};
}

}  // namespace quorate::server
