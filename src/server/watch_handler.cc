// Those who want to know what changes. See WatchHandler.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "client/proto/limits.h"
#include "src/node/replica.h"
#include "src/server/answers.h"
#include "src/server/clock.h"
#include "src/server/errors.h"
#include "src/server/gate.h"
#include "src/server/handlers.h"
#include "src/server/reads.h"
#include "storage/state/access.h"
#include "storage/state/change_log.h"
#include "storage/state/state_machine.h"
#include "storage/state/watch_page.h"

namespace quorate::server {
namespace {

constexpr std::size_t kMaxWatches = 250'000;
// After a look nobody is answered for this many times as long as it took of the processor: a
// look that was held up by other programs is no reason to be later still.
constexpr int kRestFactor = 4;

std::optional<wire::Error> Check(const wire::WatchRequest& request) {
  const std::size_t longest = std::max(request.first().size(), request.last().size());
  if (longest > wire::kMaxKeyBytes + 1) {
    return MakeError(wire::TOO_LARGE,
                     fmt::format("the ends of a range may have {} bytes", wire::kMaxKeyBytes + 1),
                     OverLimit{longest, wire::kMaxKeyBytes + 1});
  }
  if (!request.last().empty() && request.first() >= request.last()) {
    return MakeError(wire::INVALID, "the range is empty: `first` is not before `last`");
  }
  return std::nullopt;
}

wire::Error Forgotten(raft::Index asked, raft::Index known_from) {
  wire::Error error = MakeError(
      wire::COMPACTED,
      fmt::format(
          "this node does not know any more all that changed behind index {}: it knows what "
          "changed behind {}. Read the range again, and watch from the index of that state on",
          asked, known_from));
  error.set_have(known_from);
  error.set_want(asked);
  return error;
}

}  // namespace

// Reads what has changed since. If that is nothing, the request is held again.
class WatchHandler::ChangesLookup final : public Lookup {
 public:
  ChangesLookup(WatchHandler& handler, std::shared_ptr<const Client> client, Watch watch)
      : handler_(handler), client_(std::move(client)), watch_(std::move(watch)) {}

  bool IsAllowed(const storage::Access& access, const std::string& user) const override {
    return access.Allows(user, storage::Right::kWatch, watch_.first, watch_.last);
  }
  bool ReadMemory(const storage::StateMachine& state) override {
    at = state.applied();
    told_ = {.next = std::max(watch_.from, at.index)};
    if (!watch_.has_from) return true;
    const storage::WatchedRange range{watch_.first, watch_.last, watch_.previous};
    told_ = handler_.last_page_.Fill(state.changes(), range, watch_.from, at.index, page_);
    return true;
  }
  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& /*state*/) override {}

  void Answer(const Request& request, const Read& read, Reads& reads) override {
    if (told_.forgotten != 0) {
      return reads.answers().Refuse(request, Forgotten(watch_.from, told_.forgotten));
    }
    const bool nothing = page_.changes_size() == 0 && told_.next >= at.index;
    if (watch_.has_from && nothing && BootTime() < request.deadline) {
      watch_.request = request;
      watch_.from = told_.next;
      return handler_.Hold(std::move(watch_));
    }
    wire::ReplyHeader& header = reads.Certify(request, read, *this);
    wire::Certificate& certificate = *header.mutable_certificate();
    // Its client counts the age from when all this was over. What a leader has confirmed is as old
    // as the question, however long the answer took: then only the time that it was held counts.
    const raft::Duration held = request.received - watch_.since;
    const std::uint64_t waited = certificate.basis() == wire::ANCHOR ? certificate.waited_us() : 0;
    certificate.set_waited_us(waited + static_cast<std::uint64_t>(held.count()));
    wire::Token& next = *page_.mutable_next();
    next.set_cluster_id(handler_.in_.replica.cluster_id());
    next.set_incarnation(certificate.incarnation());
    next.set_index(told_.next);
    if (told_.next == at.index) next.set_term(at.term);
    reads.answers().Send(request, header, page_);
  }

 private:
  WatchHandler& handler_;
  std::shared_ptr<const Client> client_;  // before the watch, which counts there
  Watch watch_;
  wire::WatchPage page_;
  storage::WatchedUpTo told_;
};

void WatchHandler::Handle(const wire::Frame& frame, Request request) {
  wire::WatchRequest asked;
  if (!ParseHeader(request, frame, asked)) return;
  request.key = KeyStart(asked.first());
  if (auto error = Check(asked)) {
    return in_.answers.Refuse(request, std::move(*error));
  }
  // The state must include what was seen elsewhere, and be of the same history.
  ReadNeed need;
  wire::Freshness freshness;
  if (asked.has_from()) *freshness.mutable_token() = asked.from();
  if (!in_.reads.Parse(request, freshness, need)) return;
  if (!in_.requests.TakeUp(request, asked.header())) return;
  if (held_.size() >= kMaxWatches) {
    return in_.answers.Refuse(
        request, MakeError(wire::TOO_MANY,
                           fmt::format("this node holds {} watches, its limit; ask another one",
                                       held_.size()),
                           OverLimit{held_.size(), kMaxWatches}));
  }
  Watch watch;
  if (auto objection = in_.gate.TakeWatch(*request.client)) {
    return in_.answers.Refuse(request, std::move(*objection));
  }
  watch.of_client = Counted(request.client->watches);
  watch.since = request.received;
  watch.first = std::move(*asked.mutable_first());
  watch.last = std::move(*asked.mutable_last());
  watch.has_from = asked.has_from();
  watch.from = asked.from().index();
  watch.previous = asked.previous();
  watch.request = std::move(request);
  Ask(std::move(watch), need);
}

void WatchHandler::Ask(Watch watch, const ReadNeed& need) {
  Request request = std::move(watch.request);
  std::shared_ptr<const Client> client = request.client;
  in_.reads.Start(std::move(request), need,
                  ChangesLookup(*this, std::move(client), std::move(watch)));
}

void WatchHandler::Hold(Watch watch) {
  if (in_.requests.stopping()) return in_.answers.Refuse(watch.request, ShuttingDown());
  watch.memory = in_.requests.Hold(sizeof(Watch) + watch.first.size() + watch.last.size());
  if (held_.empty()) looked_ = watch.from;
  looked_ = std::min(looked_, watch.from);
  held_.Add(std::move(watch));
}

void WatchHandler::OnPass() {
  const storage::StateMachine& state = in_.replica.state();
  const raft::Index applied = state.applied().index;
  changed_ = !held_.empty() && applied > looked_;
  if (!changed_) return;
  const raft::Time begun = BootTime();
  if (begun < next_look_) return;
  changed_ = false;
  const raft::Duration used = ThreadTime();
  std::vector<Watch> concerned;
  std::vector<raft::Index> quiet_until;  // for each of them: nothing has changed up to there
  const bool known =
      state.changes().ForEach(looked_, applied, [&](const storage::KeyChange& change) {
        held_.Take(change.key, concerned);
        quiet_until.resize(concerned.size(), change.index - 1);
        return !held_.empty();
      });
  if (!known) {  // they are told so
    held_.TakeLate(raft::Time::max(), concerned);
    quiet_until.assign(concerned.size(), looked_);
  }
  looked_ = applied;
  for (std::size_t i = 0; i < concerned.size(); ++i) {
    Watch& watch = concerned[i];
    watch.from = std::max(watch.from, quiet_until[i]);
    watch.request.received = begun;
    if (watch.request.client->connection) Ask(std::move(watch), {});
  }
  next_look_ = BootTime() + kRestFactor * (ThreadTime() - used);
}

raft::Time WatchHandler::NextDeadline() const {
  return changed_ ? std::min(next_look_, held_.NextDeadline()) : held_.NextDeadline();
}

void WatchHandler::OnDeadline(raft::Time now) {
  if (changed_ && now >= next_look_) OnPass();
  std::vector<Watch> late;
  held_.TakeLate(now, late);
  for (Watch& watch : late) SayWhatThereIs(std::move(watch), now);
}

void WatchHandler::SayWhatThereIs(Watch watch, raft::Time now) {
  if (!watch.request.client->connection) return;
  watch.from = std::max(watch.from, looked_);
  watch.request.received = now;
  watch.request.deadline = now;
  Ask(std::move(watch), {});
}

// What a node has seen is forgotten when it ends: so each goes on elsewhere from here, not from
// where its last answer was.
void WatchHandler::Stop() {
  std::vector<Watch> all;
  held_.TakeLate(raft::Time::max(), all);
  for (Watch& watch : all) SayWhatThereIs(std::move(watch), BootTime());
}

}  // namespace quorate::server
