#include "tools/verify/check.h"

#include <algorithm>
#include <thread>
#include <utility>
#include <vector>

#include "tools/common/node_documents.h"

namespace quorate::tools::verify {
namespace {

using Clock = std::chrono::steady_clock;

// The command changes nothing, so it is safe to repeat when its outcome is unknown.
Result<WriteReply> Start(Client& client, const StateRange& range) {
  constexpr int kAttempts = 3;
  for (int attempt = 1;; ++attempt) {
    Result<WriteReply> started = client.StartVerification(range);
    const bool unknown = !started && started.error().error_class == ErrorClass::kUnknown;
    if (!unknown || attempt == kAttempts) return started;
  }
}

// Polls the members until each has a result or an error.
class Collector {
 public:
  Collector(const Addresses& members, std::uint64_t index, std::chrono::microseconds stall_timeout)
      : check_{.index = index}, stall_timeout_(stall_timeout) {
    for (const auto& [id, address] : members) {
      if (address.empty()) {
        check_.errors[id] = "its client address is unknown: check that it is running";
      } else {
        waiting_[id] = {.address = address, .progressed = Clock::now()};
      }
    }
  }

  bool done() const { return waiting_.empty(); }
  Check Take() { return std::move(check_); }

  void Poll(Client& client) {
    std::vector<NodeReport> nodes;
    nodes.reserve(waiting_.size());
    for (const auto& [id, member] : waiting_) {
      nodes.push_back({.id = id, .address = member.address, .status = {}});
    }
    for (const NodeDocument& reply :
         FetchNodeDocuments(client, nodes, "verify/" + std::to_string(check_.index))) {
      if (HandleReply(reply)) waiting_.erase(reply.report.id);
    }
  }

  std::string Describe() const {
    std::string text = "verifying at index " + std::to_string(check_.index);
    for (const auto& [id, member] : waiting_) {
      text += ", member " + std::to_string(id) + ": " + Bytes(member.bytes);
    }
    return text;
  }

 private:
  struct Waiting {
    std::string address;
    Clock::time_point progressed;
    std::uint64_t applied = 0;
    std::uint64_t bytes = 0;
  };

  // Returns true if the member is finished.
  bool HandleReply(const NodeDocument& reply) {
    const std::uint64_t id = reply.report.id;
    const Json& document = reply.document;
    if (!document.is_object()) return FailIfStalled(id, reply.error);
    if (document.value("node", std::uint64_t{0}) != id) {
      return Fail(id, "a different node responded at this member's address");
    }
    const std::string state = document.value("state", "");
    if (state == "failed") return Fail(id, document.value("error", "no reason was given"));
    if (state == "unknown") {
      check_.skipped = true;
      return Fail(id, "it restarted or installed a snapshot during the check");
    }
    if (state == "done") {
      auto digest = ParseDigest(document);
      if (!digest) return Fail(id, "its result is malformed");
      check_.digests[id] = std::move(*digest);
      return true;
    }
    Waiting& member = waiting_[id];
    const auto applied = document.value("applied", std::uint64_t{0});
    if (state == "running" || applied != member.applied) member.progressed = Clock::now();
    member.applied = applied;
    member.bytes = document.value("bytes", std::uint64_t{0});
    return FailIfStalled(id, "it has applied the log only up to index " + std::to_string(applied));
  }

  bool Fail(std::uint64_t id, std::string reason) {
    check_.errors[id] = std::move(reason);
    return true;
  }

  bool FailIfStalled(std::uint64_t id, std::string reason) {
    return Clock::now() - waiting_[id].progressed > stall_timeout_ && Fail(id, std::move(reason));
  }

  Check check_;
  const std::chrono::microseconds stall_timeout_;
  std::map<std::uint64_t, Waiting> waiting_;
};

}  // namespace

Result<Check> RunCheck(Client& client, const Addresses& members, const StateRange& range,
                       std::chrono::microseconds stall_timeout, StatusLine& status) {
  constexpr std::chrono::milliseconds kLongestPause{200};
  const Result<WriteReply> started = Start(client, range);
  if (!started) return std::unexpected(started.error());
  Collector collector(members, started->revision, stall_timeout);
  for (std::chrono::milliseconds pause{5}; !collector.done();
       pause = std::min(2 * pause, kLongestPause)) {
    std::this_thread::sleep_for(pause);
    collector.Poll(client);
    if (status.Due()) status.Show(collector.Describe());
  }
  return collector.Take();
}

}  // namespace quorate::tools::verify
