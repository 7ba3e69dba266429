#include "tools/backup/backup_source.h"

#include <algorithm>
#include <string>
#include <thread>
#include <tuple>
#include <utility>

#include "tools/common/interrupt.h"

namespace quorate::tools {
namespace {

// A silent member delays the choice by no more than this. A slow connection continues meanwhile.
constexpr std::chrono::milliseconds kSurveyTimeout{2'000};
constexpr std::chrono::milliseconds kPauseBetweenRounds{250};
// A member that is unready for this long is left for one that is ready.
constexpr std::chrono::seconds kMaxUnreadyTime{3};
// Without such a member, only silence ends the wait, after this time or --deadline.
constexpr std::chrono::milliseconds kMinSourceSilence{30'000};

Error SourceError(ErrorCode code, std::string detail) {
  Error error;
  error.code = code;
  error.error_class = ErrorClass::kNotExecuted;
  error.detail = std::move(detail);
  return error;
}

bool RejectsThisClient(const NodeReport& node) {
  const ErrorCode code = node.status ? ErrorCode::kNoLeader : node.status.error().code;
  return code == ErrorCode::kDenied || code == ErrorCode::kWrongCluster ||
         code == ErrorCode::kInvalid;
}

}  // namespace

std::vector<NodeReport> RankSources(std::vector<NodeReport> nodes) {
  std::erase_if(nodes, [](const NodeReport& node) { return !node.status; });
  std::ranges::stable_sort(nodes, std::greater(), [](const NodeReport& node) {
    const NodeStatus& status = *node.status;
    return std::tuple(status.ready, !status.disk.full && !status.disk.stuck, status.applied,
                      status.role != "leader");
  });
  return nodes;
}

Result<std::uint64_t> BackupSource::Next() {
  for (;;) {
    const std::vector<NodeReport> nodes = AskBootstrapped(
        client_, settings_, {.timeout = std::min(kSurveyTimeout, settings_.deadline())});
    const std::vector<NodeReport> ranked = RankSources(nodes);
    for (const NodeReport& node : ranked) {
      const bool allowed = settings_.node == 0 || node.id == settings_.node;
      if (!allowed || !tried_.insert(node.id).second) continue;
      return current_ = node.id;
    }
    // Repeating a wrong password would lock the user out.
    const bool rejected = ranked.empty() && std::ranges::any_of(nodes, RejectsThisClient);
    if (rejected || interrupt_.raised() || Clock::now() + kPauseBetweenRounds >= deadline_) {
      return std::unexpected(DescribeNoSource(nodes));
    }
    std::this_thread::sleep_for(kPauseBetweenRounds);
    tried_.clear();
  }
}

Error BackupSource::DescribeNoSource(const std::vector<NodeReport>& nodes) const {
  const NodeReport* telling = nullptr;
  for (const NodeReport& node : nodes) {
    if (node.status || (settings_.node != 0 && node.id != 0 && node.id != settings_.node)) continue;
    if (telling == nullptr || node.status.error().code == ErrorCode::kNoLeader) telling = &node;
  }
  if (telling != nullptr) return telling->status.error();
  return SourceError(ErrorCode::kUnknownNode,
                     "no reachable node knows of node " + std::to_string(settings_.node));
}

// On a slow link, the source's status waits behind its data, unless it has its own connection.
std::vector<NodeReport> BackupSource::Survey() {
  std::vector<NodeReport> nodes = AskBootstrapped(client_, settings_, {.timeout = kSurveyTimeout});
  const auto own = std::ranges::find(nodes, current_, &NodeReport::id);
  if (own != nodes.end() && !own->status) {
    Options options = settings_.client_options();
    options.endpoints = {own->address};
    own->status = Client(options).Status(own->address, {.timeout = kSurveyTimeout / 2});
  }
  return nodes;
}

// A member reports itself as unready if one of its threads makes no progress.
std::optional<Error> BackupSource::Check() {
  const std::vector<NodeReport> ranked = RankSources(Survey());
  const auto own = std::ranges::find(ranked, current_, &NodeReport::id);
  const bool answers = own != ranked.end();
  const bool has_better = settings_.node == 0 && !ranked.empty() && ranked.front().status->ready;
  if (answers && (own->status->ready || !has_better)) {
    failing_since_.reset();
    return std::nullopt;
  }
  const Clock::time_point since = failing_since_.value_or(Clock::now());
  failing_since_ = since;
  const Clock::duration patience =
      has_better ? kMaxUnreadyTime : std::max(kMinSourceSilence, settings_.deadline());
  if (Clock::now() - since < patience) return std::nullopt;
  return SourceError(ErrorCode::kDeadline,
                     "node " + std::to_string(current_) + " makes no progress: " +
                         (answers ? own->status->not_ready_reason : "it does not answer"));
}

}  // namespace quorate::tools
