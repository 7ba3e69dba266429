// quorated-controls: `quorated` with one known bug, to see that tests from outside catch it. Only
// the harness's package has it.
//
//   quorated-controls --list
//   quorated-controls --control NAME [options of quorated]

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string_view>
#include <vector>

#include "base/situation_file.h"
#include "client/proto/protobuf_log.h"
#include "raft/injected_bugs.h"
#include "src/server/config/command_line.h"
#include "src/server/config/descriptor_plan.h"
#include "src/server/serve.h"
#include "tests/controls/linked_bugs.h"

namespace {

using namespace quorate::server;  // NOLINT(google-build-using-namespace)
using quorate::raft::InjectedBug;

struct Named {
  std::string_view name;
  InjectedBug control;
  std::string_view text;
  void (*inject)() = nullptr;  // for a bug that is not in raft/injected_bugs.h
  void (*configure)(ServerOptions&) = nullptr;
};

void SeparateAllValues(ServerOptions& options) {
  options.database.min_separate_bytes = 1;
  options.database.memtable_bytes = 8 << 10;
  options.database.sweep_interval = std::chrono::milliseconds(100);
}

constexpr std::array kControls = {
    Named{"unconfirmed-read", InjectedBug::kUnconfirmedRead,
          "a deposed leader serves stale strong reads without a quorum check"},
    Named{"last-contact", InjectedBug::kLastContact,
          "the staleness bound is the time since the last leader contact"},
    Named{"ack-before-sync", InjectedBug::kAckBeforeSync,
          "writes are acknowledged before fsync"},
    Named{"no-dedupe", InjectedBug::kNoDedupe, "a retried write of a session is executed again"},
    Named{"ignored-idempotency-keys", InjectedBug::kIgnoredIdempotencyKeys,
          "a write that is repeated with its idempotency key is executed again"},
    Named{"session-expires-early", InjectedBug::kSessionExpiresEarly,
          "sessions and keys expire after half their TTL"},
    Named{"keys-never-expire", InjectedBug::kKeysNeverExpire, "keys with a TTL never expire"},
    Named{"watch-gap", InjectedBug::kWatchGap,
          "a restarted node claims to have the watch history from before its start"},
    Named{"watch-twice", InjectedBug::kWatchTwice, "watches receive the last change twice"},
    Named{"snapshot-skips-changes", InjectedBug::kNone,
          "a watch passes over the changes that its node has received in a snapshot",
          quorate::InjectSnapshotSkipsChanges},
    Named{"ignored-summary", InjectedBug::kNone,
          "a watch below the floor is cancelled although its range is known to be unchanged",
          quorate::InjectIgnoredSummary},
    Named{"no-last-position", InjectedBug::kNone,
          "a node that stops does not tell its etcd watches their position",
          quorate::InjectNoLastPosition},
    Named{"blind-put-under-prefix", InjectedBug::kBlindPutUnderPrefix,
          "a put under the history prefix does not keep the record that it replaces"},
    Named{"unchanged-misses-inserts", InjectedBug::kUnchangedMissesInserts,
          "a transaction does not notice inserts into a range that it read"},
    Named{"used-ttl-ignored", InjectedBug::kUsedTtlIgnored,
          "a transaction commits although a TTL that it used has changed"},
    Named{"lease-ends-early", InjectedBug::kLeaseEndsEarly,
          "a keep-alive does not extend its lease"},
    Named{"deferred-twice", InjectedBug::kDeferredTwice,
          "a deferred write takes effect, and is then executed again"},
    Named{"no-carry-over", InjectedBug::kNoCarryOver,
          "unspent allowance is lost, so rare expensive writes defer the cheap ones"},
    Named{"run-not-stopped", InjectedBug::kRunNotStopped,
          "a node rejects a write, and executes the client's later writes before its retry"},
    Named{"random-rejections", InjectedBug::kRandomRejections,
          "not a bug: nodes reject some writes as if overloaded, and tests must stay valid"},
    Named{"small-allowances", InjectedBug::kSmallAllowances,
          "not a bug: ordinary writes are often deferred, and tests must stay valid"},
    Named{"no-wait-after-notice", InjectedBug::kNoWaitAfterNotice,
          "a write of a global key follows its notice without waiting"},
    Named{"ignored-notice", InjectedBug::kIgnoredNotice,
          "a node reads a global key locally although a write to it is announced"},
    Named{"local-at-any-age", InjectedBug::kLocalAtAnyAge,
          "a node that is cut off keeps reading global keys locally"},
    Named{"local-expiring-keys", InjectedBug::kLocalExpiringKeys,
          "a node reads a global key locally although it can expire"},
    Named{"unannounced-ranges", InjectedBug::kUnannouncedRanges,
          "a range delete removes global keys without a notice"},
    Named{"wrong-error-class", InjectedBug::kWrongErrorClass,
          "a write that may still commit is reported as NOT_LEADER (not executed)"},
    Named{"resend-on-silence", InjectedBug::kResendOnSilence,
          "the leader takes a slow transfer for a lost one, and sends the entries again"},
    Named{"ready-without-quorum", InjectedBug::kReadyWithoutQuorum,
          "a leader that has lost its quorum does not step down, and stays ready"},
    Named{"unwatched-threads", InjectedBug::kUnwatchedThreads,
          "a node whose database hangs keeps leading, and stays ready"},
    Named{"stalled-leader-stays", InjectedBug::kNone,
          "a leader whose database hangs becomes unready, but keeps leading",
          quorate::InjectStalledLeaderStays},
    Named{"never-gives-way", InjectedBug::kNone,
          "a leader whose entries do not reach its followers keeps leading",
          quorate::InjectNeverGivesWay},
    Named{"port-never-races", InjectedBug::kNone,
          "a slow read of the HTTP port never asks a second node", quorate::InjectPortNeverRaces},
    Named{"endless-transfer", InjectedBug::kNone,
          "a leader never abandons a transfer to a voter that has died",
          quorate::raft::InjectTransferNeverAbandoned},
    Named{"snapshot-offered-once", InjectedBug::kNone, "a lost offer of a snapshot is not repeated",
          quorate::raft::InjectSnapshotOfferedOnce},
    Named{"joined-confirmation", InjectedBug::kNone,
          "a strong read of the HTTP and etcd ports joins a confirmation that began before it",
          quorate::gateway::InjectJoinedConfirmation},
    Named{"disk-stays-full", InjectedBug::kDiskStaysFull,
          "a node whose disk was full rejects writes until it restarts"},
    Named{"follower-stops-applying", InjectedBug::kFollowerStopsApplying,
          "a deposed leader acknowledges entries as a follower, but never applies them"},
    Named{"expiry-stops", InjectedBug::kExpiryStops, "nothing expires after a leader change"},
    Named{"ignored-token", InjectedBug::kIgnoredToken,
          "the HTTP and etcd ports serve session reads without waiting for their tokens"},
    Named{"reads-before-replay", InjectedBug::kReadsBeforeReplay,
          "a restarted node serves reads before it has replayed its log"},
    Named{"partial-transaction", InjectedBug::kPartialTransaction,
          "a transaction skips its remaining changes after an increment to zero"},
    Named{"partial-range-delete", InjectedBug::kPartialRangeDelete,
          "an atomic range delete stops after 1,000 keys, and reports success"},
    Named{"early-sweep", InjectedBug::kEarlySweep,
          "values are swept although past versions refer to them", nullptr, SeparateAllValues},
    Named{"separate-values", InjectedBug::kNone,
          "not a bug: even short values are stored apart from their keys, and are swept often",
          nullptr, SeparateAllValues},
    Named{"expired-view", InjectedBug::kExpiredView,
          "a range delete misses keys on one replica if a flush ends at the wrong moment"},
    Named{"no-directory-sync", InjectedBug::kNone, "new and renamed files are not made durable",
          quorate::storage::InjectNoDirectorySync},
    Named{"trusted-hello", InjectedBug::kNone, "any process that claims to be a member is accepted as that member", InjectTrustedHello},
    Named{"snapshot-keeps-old-members", InjectedBug::kNone,
          "a node that catches up by snapshot keeps its old list of members",
          quorate::raft::InjectSnapshotKeepsOldMembers},
    Named{"shared-read-floor", InjectedBug::kNone,
          "eventual reads of the HTTP and etcd ports wait for the state that other callers have read",
          quorate::InjectSharedReadFloor},
    Named{"dropped-reply", InjectedBug::kNone, "a large HTTP reply is cut off while memory is scarce", quorate::memory::InjectDroppedReply},
    Named{"lost-wake-up", InjectedBug::kNone, "a release of memory does not wake the requests that wait for it", quorate::memory::InjectLostWakeUp},
};

// `own` are the arguments without --control. A restart of the process repeats all of them.
int ServeWithBug(const Named& named, std::vector<char*> own, int argc, char** argv) {
  const std::size_t files = RaiseFileLimit();
  CommandLine command_line = ParseCommandLine(static_cast<int>(own.size()), own.data());
  if (!command_line.options) return command_line.exit_code;
  ServerOptions& options = *command_line.options;
  if (named.configure != nullptr) named.configure(options);
  const quorate::raft::ScopedInjectedBug injected(named.control);
  Logger log(options.log_format, options.log_level, options.id);
  return Serve(options, argc, argv, files, log);
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  quorate::wire::SilenceProtobufLog();
  quorate::CountSituationsIfRequested();
  std::vector<char*> arguments(argv, argv + argc);
  if (argc == 2 && std::string_view(argv[1]) == "--list") {
    for (const Named& named : kControls) {
      std::printf("%.*s\t%.*s\n", static_cast<int>(named.name.size()), named.name.data(),
                  static_cast<int>(named.text.size()), named.text.data());
    }
    return EXIT_SUCCESS;
  }
  const auto flag = std::find_if(arguments.begin(), arguments.end(), [](const char* argument) {
    return std::string_view(argument) == "--control";
  });
  const auto* named = kControls.end();
  if (flag != arguments.end() && flag + 1 != arguments.end()) {
    named = std::find_if(kControls.begin(), kControls.end(),
                         [&](const Named& one) { return one.name == *(flag + 1); });
  }
  if (named == kControls.end()) {
    std::fprintf(stderr, "quorated-controls: --control needs the name of an injected bug (see --list)\n");
    return kExitUsage;
  }
  arguments.erase(flag, flag + 2);
  if (named->inject != nullptr) named->inject();
  return ServeWithBug(*named, arguments, argc, argv);
}
