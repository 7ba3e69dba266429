// snapshot: nodes put their state on their disks now. backup: one node's state, as a file.
#include <unistd.h>

#include <algorithm>
#include <boost/asio/use_future.hpp>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <deque>
#include <future>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/json_text.h"
#include "base/transfer_window.h"
#include "client/common/validation.h"
#include "storage/files/backup_rows.h"
#include "storage/files/posix_file_system.h"
#include "tools/backup/backup_file.h"
#include "tools/backup/backup_series.h"
#include "tools/backup/backup_source.h"
#include "tools/backup/directory_lock.h"
#include "tools/common/certificate_warning.h"
#include "tools/common/command.h"
#include "tools/common/nodes.h"
#include "tools/common/output.h"
#include "tools/common/progress.h"

namespace quorate::tools {
namespace {

// A node reads all of its database for a snapshot.
constexpr std::chrono::minutes kSnapshotTimeout{60};
constexpr std::chrono::seconds kPieceTimeout{30};
// Before a piece of rows, a node may have to skip most of its database as garbage. With tiny rows,
// that takes about ten times as long as the snapshot took.
constexpr int kSnapshotTimesPerPiece = 30;
constexpr std::chrono::seconds kRecordBackupTimeout{5};
constexpr int kMaxKeptBackups = 10'000;
// The bounds of the window. The largest holds 12 MiB, which is below a node's limit on the unread
// responses of one client.
constexpr std::size_t kMinPiecesInFlight = 4;
constexpr std::size_t kMaxPiecesInFlight = 48;

TransferWindow::Duration TimeSince(std::chrono::steady_clock::time_point start) {
  return std::chrono::ceil<TransferWindow::Duration>(std::chrono::steady_clock::now() - start);
}

CallOptions OptionsFor(const Settings& settings, std::uint64_t node,
                       std::chrono::milliseconds timeout, bool behind_is_fine = false) {
  return {.timeout = std::max(timeout, settings.deadline()),
          .node = node,
          .behind_is_fine = behind_is_fine};
}

// quorate snapshot.

Json AsJson(const SnapshotTaken& taken) {
  Json json;
  json["node"] = taken.node;
  json["index"] = taken.index;
  json["term"] = taken.term;
  json["bytes"] = taken.bytes;
  json["files"] = taken.files;
  json["took_ms"] = static_cast<double>(taken.took.count()) / 1000;
  json["log_first_index"] = taken.log_first_index;
  json["error"] = nullptr;
  return json;
}

ExitCode PrintTaken(const Settings& settings, std::uint64_t node,
                    const Result<SnapshotTaken>& taken) {
  if (!taken) {
    Json json;
    json["node"] = node;
    if (!settings.json) PrintError("node " + std::to_string(node) + " failed to take a snapshot:");
    return Report(settings, std::move(json), taken.error());
  }
  if (settings.json) {
    PrintJsonReply(settings, AsJson(*taken), "snapshot", node);
  } else {
    std::cout << "node " << taken->node << ": index " << taken->index << ", term " << taken->term
              << ", " << Grouped(taken->bytes) << " bytes in " << taken->files << " files, took "
              << taken->took.count() / 1000 << " ms; the log starts at " << taken->log_first_index
              << '\n';
  }
  return kExitOk;
}

ExitCode Snapshot(const Settings& settings) {
  Client client(settings.client_options());
  std::vector<NodeReport> nodes = AskAfterBootstrap(client, settings);
  if (settings.node != 0) {
    std::erase_if(nodes, [&](const NodeReport& node) { return node.id != settings.node; });
    if (nodes.empty()) {
      PrintError("no reachable node knows of node " + std::to_string(settings.node));
      return kExitCannotConnect;
    }
  }
  std::vector<std::future<Result<SnapshotTaken>>> replies(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!nodes[i].status) continue;
    replies[i] = client.AsyncTakeStorageSnapshot(
        OptionsFor(settings, nodes[i].id, kSnapshotTimeout, /*behind_is_fine=*/true),
        boost::asio::use_future);
  }
  ExitCode worst = kExitOk;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const ExitCode code = PrintTaken(
        settings, nodes[i].id,
        nodes[i].status ? replies[i].get()
                        : Result<SnapshotTaken>(std::unexpected(nodes[i].status.error())));
    if (worst == kExitOk) worst = code;
  }
  return worst;
}

// quorate backup.

struct BackupArguments {
  std::string file;
  std::string directory;
  std::uint32_t keep = 0;  // 0: all
  bool to_stdout = false;
  bool force = false;
  bool behind_is_fine = false;
};

Validation<> ValidateBackupArguments(const BackupArguments& arguments) {
  const auto invalid = [](const char* text) { return std::unexpected(std::string(text)); };
  if (arguments.file.empty() && arguments.directory.empty()) {
    return invalid("a file or --dir is required, as in `quorate backup monday.backup`");
  }
  if (arguments.keep != 0 && arguments.directory.empty()) return invalid("--keep requires --dir");
  if (arguments.keep != 0 && arguments.behind_is_fine) {
    return invalid("--keep cannot be used with --behind-is-fine: stale data could replace newer backups");
  }
  if (arguments.to_stdout && IsTerminal(STDOUT_FILENO)) {
    return invalid("cannot write a binary backup to a terminal: specify a file or redirect stdout");
  }
  return {};
}

// Why there is no backup.
struct Failure {
  ExitCode code = kExitOther;
  std::string text;
  std::optional<Error> refusal;  // set: that is what a node, or the client library, says
  bool of_node = false;          // another attempt may succeed
};

std::unexpected<Failure> Refused(const Error& error) {
  return std::unexpected(Failure{ToExitCode(error), error.detail, error,
                                     /*of_node=*/error.code != ErrorCode::kDenied});
}

std::unexpected<Failure> Failed(const storage::Error& error, bool of_node = false) {
  const bool usage = error.code == storage::ErrorCode::kExists;
  return std::unexpected(
      Failure{usage ? kExitUsage : kExitOther, error.message, std::nullopt, of_node});
}

std::unexpected<Failure> Nonsense(const std::string& text) {
  return std::unexpected(Failure{kExitOther, text, std::nullopt, /*of_node=*/true});
}

// The files of a snapshot in pieces, in the order of a backup. The pieces of rows never end.
class Pieces {
 public:
  explicit Pieces(const storage::Manifest& manifest) : manifest_(manifest) {}

  std::optional<SnapshotPiece> Next() {
    if (storage::HoldsRows(manifest_)) {
      return SnapshotPiece{.snapshot = manifest_.id,
                           .file = kSnapshotRowsFile,
                           .offset = std::exchange(offset_, offset_ + kMaxSnapshotPieceBytes)};
    }
    while (file_ < manifest_.files.size() && offset_ == manifest_.files[file_].bytes) {
      ++file_;
      offset_ = 0;
    }
    if (file_ == manifest_.files.size()) return std::nullopt;
    const std::uint64_t left = manifest_.files[file_].bytes - offset_;
    const SnapshotPiece piece{
        .snapshot = manifest_.id,
        .file = static_cast<std::uint32_t>(file_),
        .offset = offset_,
        .bytes = static_cast<std::uint32_t>(std::min<std::uint64_t>(left, kMaxSnapshotPieceBytes))};
    offset_ += piece.bytes;
    return piece;
  }

 private:
  const storage::Manifest& manifest_;
  std::size_t file_ = 0;
  std::uint64_t offset_ = 0;
};

class Backup {
 public:
  Backup(const Settings& settings, const BackupArguments& arguments, Interrupt& interrupt)
      : settings_(settings),
        arguments_(arguments),
        interrupt_(interrupt),
        files_(storage::MakePosixFileSystem()),
        client_(settings.client_options()) {
    // What is outstanding then fails, and so does the backup.
    interrupt_.SetHandler([this] { client_.Close(); });
  }
  ~Backup() { interrupt_.SetHandler(nullptr); }

  ExitCode Run() {
    if (const auto valid = ValidateBackupArguments(arguments_); !valid) {
      PrintError(valid.error());
      return kExitUsage;
    }
    const auto start = std::chrono::steady_clock::now();
    const auto written = Write();
    seconds_ = std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
    if (written) {
      const bool recorded = RecordInCluster();
      return PrintDone(*written, recorded, Prune());
    }
    if (interrupt_.raised()) {
      PrintError("interrupted: no backup was created");
      return kExitInterrupted;
    }
    return PrintFailure(written.error());
  }

 private:
  // The backup's size, once it has its name.
  std::expected<std::uint64_t, Failure> Write() {
    // Before a node is put to work for it.
    if (const auto claimed = ClaimTarget(); !claimed) return Failed(claimed.error());
    source_.emplace(client_, settings_, interrupt_);
    std::optional<Failure> first;  // the best member's failure says most
    for (;;) {
      const Result<std::uint64_t> node = source_->Next();
      if (!node) return first ? std::unexpected(*first) : Refused(node.error());
      auto written = WriteFrom(*node);
      if (written || !written.error().of_node || streamed_ || interrupt_.raised()) return written;
      if (!first) first = written.error();
      if (settings_.verbose && !settings_.json) PrintError(written.error().text);
    }
  }

  std::expected<std::uint64_t, Failure> WriteFrom(std::uint64_t node) {
    auto taken = source_->Await(client_.AsyncTakeStorageSnapshot(
        OptionsFor(settings_, node, kSnapshotTimeout, arguments_.behind_is_fine),
        boost::asio::use_future));
    if (!taken) return Refused(Compared(taken.error()));
    taken_ = *taken;
    if (const auto fetched = FetchManifest(); !fetched) {
      return std::unexpected(fetched.error());
    }
    if (const auto named = NameFile(); !named) return Failed(named.error());
    streamed_ = arguments_.to_stdout;
    auto file = BackupFile::Create(*files_, path_, arguments_.force, manifest_);
    if (!file) return Failed(file.error());
    if (const auto fetched = FetchFiles(**file); !fetched) {
      return std::unexpected(fetched.error());
    }
    if (const auto finished = (*file)->Finish(); !finished) {
      return Failed(finished.error(), finished.error().code == storage::ErrorCode::kCorrupt);
    }
    return (*file)->bytes();
  }

  storage::Status ClaimTarget() {
    if (arguments_.directory.empty()) return BackupFile::Check(*files_, path_, arguments_.force);
    auto lock = LockBackupDirectory(*files_, arguments_.directory, interrupt_);
    if (!lock) return storage::Forward(lock);
    directory_lock_ = std::move(*lock);
    return {};
  }

  storage::Status NameFile() {
    if (arguments_.directory.empty()) return {};
    series_.emplace(*files_, arguments_.directory, manifest_.PublicClusterId());
    auto path = series_->PrepareNext(std::time(nullptr));
    if (!path) return storage::Forward(path);
    path_ = std::move(*path);
    return {};
  }

  // Returns true if the backup counts. A failure is only a warning, because the cluster may lack a
  // quorum.
  bool RecordInCluster() {
    const CallOptions options{.timeout = std::max<std::chrono::milliseconds>(kRecordBackupTimeout,
                                                                             settings_.deadline())};
    const bool is_stream = arguments_.to_stdout;
    const auto recorded = is_stream ? client_.RecordSentBackup(taken_, options)
                                    : client_.RecordBackup(taken_, options);
    // With --json, a streamed backup's stderr holds only the report.
    if (is_stream && settings_.json) return false;
    // A cluster that cannot record streams accepts a confirmation nevertheless.
    if (is_stream && (recorded || recorded.error().code == ErrorCode::kUnsupported)) {
      PrintError("once the backup is stored, run `quorate confirm-backup` to make it count");
    } else if (!recorded) {
      PrintError("the backup is complete, but the cluster has not recorded it: " +
                 recorded.error().detail);
    }
    return recorded && !is_stream;
  }

  PrunedBackups Prune() {
    interrupt_.SetHandler(nullptr);  // From here on, it is safe to exit at any moment.
    if (!series_ || arguments_.keep == 0 || interrupt_.raised()) return {};
    PrunedBackups pruned = series_->Prune(arguments_.keep, manifest_);
    for (const std::string& warning : pruned.warnings) PrintError(warning);
    return pruned;
  }

  // A node that is behind may not know how far: others do.
  Error Compared(Error refusal) {
    if (refusal.code != ErrorCode::kNotCaughtUp) return refusal;
    constexpr std::chrono::seconds kCheck{2};
    std::uint64_t commit = 0;
    for (const NodeReport& report : AskEverybody(client_, settings_.endpoints, {.timeout = kCheck})) {
      if (report.status) commit = std::max(commit, report.status->commit);
    }
    if (commit > refusal.have) {
      refusal.want = commit;
      refusal.detail += ". The cluster is at index " + std::to_string(commit) + ", " +
                        Grouped(commit - refusal.have) + " entries ahead";
    }
    return refusal;
  }

  std::expected<void, Failure> FetchManifest() {
    if (taken_.manifest_bytes > storage::kMaxManifestBytes) {
      return Nonsense("the node reports a manifest of " + std::to_string(taken_.manifest_bytes) +
                      " bytes, which exceeds the limit");
    }
    std::string encoded;
    while (encoded.size() < taken_.manifest_bytes) {
      const auto start = std::chrono::steady_clock::now();
      const auto part = source_->Await(client_.AsyncReadSnapshot(
          {.snapshot = taken_.id, .file = std::nullopt, .offset = encoded.size()}, PieceOptions(),
          boost::asio::use_future));
      if (!part) return Refused(part.error());
      if (part->empty()) return Nonsense("the node's manifest is shorter than its reported size");
      encoded += *part;
      round_trip_ = TimeSince(start);
    }
    auto manifest = storage::Manifest::Decode(encoded);
    if (!manifest) return Failed(manifest.error(), /*of_node=*/true);
    if (manifest->id != taken_.id || manifest->mark.position.index != taken_.index) {
      return Nonsense("the node sent the manifest of another snapshot");
    }
    manifest_ = taken_.has_rows ? storage::RowsManifest(*manifest) : *manifest;
    return {};
  }

  std::expected<void, Failure> FetchFiles(BackupFile& file) {
    struct Asked {
      std::size_t bytes = 0;
      std::chrono::steady_clock::time_point at;
      std::future<Result<std::string>> reply;
    };
    constexpr std::uint64_t kUnit = 1 << 20;
    Progress progress("backing up", manifest_.bytes(), settings_.verbose, " MiB");
    Pieces pieces(manifest_);
    TransferWindow window(kMinPiecesInFlight, kMaxPiecesInFlight, round_trip_);
    std::deque<Asked> asked;
    std::uint64_t received = 0;
    for (;;) {
      while (asked.size() < window.chunks()) {
        const auto piece = pieces.Next();
        if (!piece) break;
        asked.push_back(
            {piece->bytes, std::chrono::steady_clock::now(),
             client_.AsyncReadSnapshot(*piece, PieceOptions(asked.size()),
                                       boost::asio::use_future)});
      }
      if (asked.empty()) return {};
      const Result<std::string> part = source_->Await(std::move(asked.front().reply));
      if (!part) return Refused(part.error());
      const bool is_short = part->size() != asked.front().bytes;
      if (is_short && !taken_.has_rows) {
        return Nonsense("a snapshot file is truncated on the node: check its disk for corruption");
      }
      window.OnChunk(TimeSince(asked.front().at));
      asked.pop_front();
      if (const auto written = file.Append(*part); !written) {
        return Failed(written.error(), written.error().code == storage::ErrorCode::kCorrupt);
      }
      if (is_short) return {};  // the end of the rows
      received += part->size();
      progress.Update(received / kUnit, received);
    }
  }

  // A piece also waits for those that were requested before it.
  CallOptions PieceOptions(std::size_t ahead = 0) const {
    std::chrono::milliseconds timeout = kPieceTimeout * static_cast<int>(ahead / 2 + 1);
    if (taken_.has_rows) {
      timeout += kSnapshotTimesPerPiece * std::chrono::ceil<std::chrono::milliseconds>(taken_.took);
    }
    return OptionsFor(settings_, taken_.node, timeout);
  }

  ExitCode PrintDone(std::uint64_t bytes, bool recorded, const PrunedBackups& pruned) const {
    const std::uint64_t incarnation = manifest_.mark.configuration.incarnation;
    if (settings_.json) {
      Json json;
      json["file"] = path_;
      json["node"] = taken_.node;
      json["index"] = taken_.index;
      json["term"] = taken_.term;
      json["bytes"] = bytes;
      json["files"] = manifest_.files.size();
      json["cluster_id"] = manifest_.PublicClusterId();
      json["incarnation"] = incarnation;
      json["seconds"] = seconds_;
      json["recorded"] = recorded;
      json["removed"] = pruned.removed;
      json["warnings"] = pruned.warnings;
      json["error"] = nullptr;
      AddRequestId(settings_, json, "snapshot");
      Out() << JsonText(json) << '\n';
      return kExitOk;
    }
    char line[160];
    std::snprintf(line, sizeof(line),
                  "index %lu, term %lu, incarnation %016lx, from node %lu: ", taken_.index,
                  taken_.term, incarnation, taken_.node);
    Out() << (arguments_.to_stdout ? "stdout" : path_) << ": " << line << Grouped(bytes)
          << " bytes in " << static_cast<int>(seconds_ * 10) / 10.0 << " s\n";
    for (const std::string& path : pruned.removed) Out() << "removed " << path << '\n';
    return kExitOk;
  }

  // For what is to be said, which must not get into the backup.
  std::ostream& Out() const { return arguments_.to_stdout ? std::cerr : std::cout; }

  ExitCode PrintFailure(const Failure& failure) const {
    if (arguments_.to_stdout) {
      PrintError(failure.text + ". The output on stdout is not a valid backup");
      return failure.code;
    }
    Json json;
    json["file"] = path_.empty() ? Json() : Json(path_);
    if (failure.refusal) return Report(settings_, std::move(json), *failure.refusal);
    if (settings_.json) {
      json["error"] = {{"code", "BACKUP_FAILED"}, {"message", failure.text}};
      PrintJson(json);
    } else {
      PrintError(failure.text);
    }
    return failure.code;
  }

  const Settings& settings_;
  const BackupArguments& arguments_;
  Interrupt& interrupt_;
  const std::unique_ptr<storage::FileSystem> files_;
  Client client_;
  std::string path_ = arguments_.file;  // With --dir, it is empty until NameFile().
  std::unique_ptr<storage::FileLock> directory_lock_;
  std::optional<BackupSeries> series_;
  std::optional<BackupSource> source_;
  bool streamed_ = false;  // stdout has had bytes, so no other attempt can follow
  SnapshotTaken taken_;
  storage::Manifest manifest_;
  TransferWindow::Duration round_trip_{0};  // of the last request for the manifest
  double seconds_ = 0;
};

}  // namespace

Command AddSnapshot(Syntax app) {
  Syntax snapshot = app.Subcommand("snapshot", "Take a snapshot on each node's disk");
  snapshot.Footer(
      "Nodes take snapshots automatically when a peer needs one. Use this command to test "
      "snapshots or\n"
      "to compact the log before a restart. A snapshot is deleted one minute after its last use.\n"
      "Use `quorate backup` for a permanent copy.\n"
      "Exit codes: 0 if every node, or the node selected with --node, took a snapshot.\n"
      "Examples:\n"
      "  quorate snapshot\n"
      "  quorate snapshot --node 2");
  return {.syntax = snapshot,
          .run = [](const Settings& settings, Interrupt&) { return Snapshot(settings); }};
}

Command AddBackup(Syntax app) {
  auto arguments = std::make_shared<BackupArguments>();
  Syntax backup = app.Subcommand("backup", "Back up a running cluster to a file");
  const Argument file =
      backup.Option("file", arguments->file, "Backup file to create (- for stdout)")
          .DashMeansStdio(arguments->to_stdout)
          .NotInConfig();
  backup.Option("--dir", arguments->directory, "Create a dated file in this directory instead")
      .Excludes(file)
      .NotInConfig();
  backup
      .Option("--keep", arguments->keep,
              "With --dir, keep this many verified backups and remove older ones (default: keep all)")
      .Between(1, kMaxKeptBackups)
      .NotInConfig();
  backup.Flag("--force", arguments->force, "Overwrite the file if it exists")
      .Excludes("--dir")
      .NotInConfig();
  backup
      .Flag("--behind-is-fine", arguments->behind_is_fine,
            "Back up a node's state without a quorum, although it may lack acknowledged writes")
      .NotInConfig();
  backup.Footer(
      "The backup contains every write that was acknowledged before the command began.\n"
      "Without --node, the backup comes from the healthiest node, preferably a follower. If that "
      "node\n"
      "lags, fails or makes no progress, the others are tried, and all again until --deadline.\n"
      "All data is verified against its checksums.\n"
      "The backup is written to FILE.tmp, synced, read back and renamed. Only then does the cluster\n"
      "record it, and --keep remove older files that --dir created for this incarnation of the\n"
      "cluster. It names those of a clone, or from before a restore, and leaves them.\n"
      "In a pipeline, use `set -o pipefail` to detect an incomplete backup.\n"
      "A backup to stdout counts only after `quorate confirm-backup`.\n"
      "To test a backup, run quorate-inspect backup FILE --test-restore.\n"
      "To restore, start each node of a new cluster with quorated --bootstrap --restore FILE.\n"
      "Exit codes: 0 written, 1 failed, 2 FILE exists, 5 rejected, 6 no node is reachable.\n"
      "Examples:\n"
      "  quorate backup monday.backup\n"
      "  quorate backup --dir /var/backups/quorate --keep 7\n"
      "  quorate backup tuesday.backup --node 2 --json\n"
      "  set -o pipefail; quorate backup - | gzip > monday.backup.gz && quorate confirm-backup");
  return {.syntax = backup, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            // A limit on the size of files is an error then, instead of an end that leaves
            // FILE.tmp.
            std::signal(SIGXFSZ, SIG_IGN);
            if (settings.json && arguments->to_stdout) SuppressCertificateWarning();
            return Backup(settings, *arguments, interrupt).Run();
          }};
}

}  // namespace quorate::tools
