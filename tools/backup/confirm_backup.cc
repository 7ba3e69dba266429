// quorate confirm-backup: a job reports that it has stored the backup that it received as a stream.
#include <algorithm>
#include <cstdint>
#include <iostream>
#include <optional>
#include <vector>

#include "quorate/client.h"
#include "src/format/backups.h"
#include "tools/common/command.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

// Returns the status of a node that has applied every acknowledged write.
Result<NodeStatus> ReadCurrentStatus(Client& client, const Settings& settings) {
  ReadOptions options;
  options.node = settings.node;
  // No lease follows the largest ID, so this strong read needs no permission on keys.
  const Result<LeasePage> page = client.ListLeases(UINT64_MAX, options);
  if (!page) return std::unexpected(page.error());
  const std::vector<Member> members = client.Members();
  const auto answered = std::ranges::find(members, page->certificate.node, &Member::id);
  return client.Status(answered != members.end() ? answered->address : settings.endpoints.front());
}

// Returns nullopt if no stream was sent.
std::optional<SnapshotTaken> StreamToConfirm(const NodeStatus& status) {
  const BackupStatus backup = status.backup.value_or(BackupStatus{});
  // The leader lowers a time in the future to its own.
  if (!backup.tracks_streams) {
    return SnapshotTaken{.index = status.applied, .current_at = UnixTime::max()};
  }
  if (!backup.sent_at) return std::nullopt;
  return SnapshotTaken{.index = backup.sent_index, .current_at = backup.sent_at};
}

ExitCode ReportNoStream(const Settings& settings) {
  constexpr const char* kText =
      "the cluster has sent no stream that can count as a backup. Run `quorate backup -` or "
      "`etcdctl snapshot save` first. An etcd snapshot counts only if it has all keys";
  if (settings.json) {
    Json json;
    json["error"] = {{"code", "NOT_FOUND"}, {"message", kText}};
    PrintJson(json);
  } else {
    PrintError(kText);
  }
  return kExitNotFound;
}

ExitCode ConfirmBackup(const Settings& settings) {
  Client client(settings.client_options());
  const Result<NodeStatus> status = ReadCurrentStatus(client, settings);
  if (!status) return Report(settings, Json(), status.error());
  const std::optional<SnapshotTaken> stream = StreamToConfirm(*status);
  if (!stream) return ReportNoStream(settings);
  const Result<WriteReply> reply = client.RecordBackup(*stream, {.node = settings.node});
  if (!reply) return Report(settings, Json(), reply.error());
  if (settings.json) {
    PrintJsonReply(
        settings,
        {{"backup_index", stream->index}, {"index", reply->revision}, {"error", nullptr}});
  } else {
    const BackupStatus backup = status->backup.value_or(BackupStatus{});
    std::cout << "confirmed the backup"
              << (backup.sent_at ? " of " + DescribeSentBackup(backup) : "") << '\n';
  }
  return kExitOk;
}

}  // namespace

Command AddConfirmBackup(Syntax app) {
  const Syntax confirm =
      app.Subcommand("confirm-backup", "Report that a streamed backup has been stored");
  confirm.Footer(
      "The cluster cannot know whether the output of `quorate backup -` or `etcdctl snapshot "
      "save`\n"
      "was kept. Run this command last, and only if every earlier step of the job succeeded.\n"
      "The last stream that the cluster sent then counts as a backup, with the age of its data.\n"
      "It requires the backup permission, and is safe to repeat.\n"
      "Exit codes: 0 confirmed, 3 no stream was sent, 5 rejected, 6 no node is reachable.\n"
      "Examples:\n"
      "  set -o pipefail; quorate backup - | gzip > monday.backup.gz && quorate confirm-backup\n"
      "  etcdctl snapshot save monday.db && quorate confirm-backup");
  return {.syntax = confirm,
          .run = [](const Settings& settings, Interrupt&) { return ConfirmBackup(settings); }};
}

}  // namespace quorate::tools
