#include "src/server/rpc/session_tracker.h"

#include <algorithm>
#include <utility>

#include "client/common/fnv.h"
#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"

namespace quorate::server {
namespace {

std::uint64_t CountAttachingPuts(const wire::Command& command) {
  if (!command.has_transaction()) {
    return command.put().attach() || command.compare_and_set().attach() ? 1 : 0;
  }
  const auto attaches = [](const wire::Operation& operation) { return operation.put().attach(); };
  return static_cast<std::uint64_t>(
      std::max(std::ranges::count_if(command.transaction().then(), attaches),
               std::ranges::count_if(command.transaction().otherwise(), attaches)));
}

}  // namespace

SessionFacts SessionTracker::OnAdmitted(const wire::Command& command, std::uint64_t ticket) {
  if (sessions_.size() > 2 * wire::kMaxSessions) Clear();
  if (command.has_close_session()) return {.attached_keys = AttachedKeys(command.close_session())};
  if (command.has_opening()) {
    const std::uint64_t token_hash = Fnv1a64(command.opening().token());
    opening_[ticket] = {
        .highest_seq = 1, .attached_keys = CountAttachingPuts(command), .token_hash = token_hash};
    return {.may_be_retry = !sessions_.try_emplace(token_hash).second};
  }
  if (command.has_open_session()) opening_[ticket] = {};
  if (!command.has_session()) return {};
  const wire::SessionRef& ref = command.session();
  Seen& seen = sessions_[ref.id()];
  const SessionFacts facts{
      .may_be_retry = ref.seq() <= seen.highest_seq,
      .acknowledged =
          ref.acked_below() - std::min<std::uint64_t>(ref.acked_below(), seen.acked_below)};
  seen.highest_seq = std::max<std::uint64_t>(seen.highest_seq, ref.seq());
  seen.acked_below += facts.acknowledged;
  seen.attached_keys += CountAttachingPuts(command);
  return facts;
}

void SessionTracker::OnFinished(std::uint64_t ticket, const storage::Applied* applied) {
  if (opening_.empty()) return;
  const auto opening = opening_.extract(ticket);
  if (opening.empty() || applied == nullptr || applied->repeated ||
      applied->outcome != storage::Outcome::kDone) {
    return;
  }
  // The id is the entry's index, so a client may have guessed it and sent writes already.
  Seen& seen = sessions_[applied->index];
  seen.highest_seq = std::max(seen.highest_seq, opening.mapped().highest_seq);
  seen.attached_keys += opening.mapped().attached_keys;
  seen.token_hash = opening.mapped().token_hash;
  seen.opened_here = true;
}

void SessionTracker::Clear() {
  sessions_.clear();
  opening_.clear();
}

std::uint64_t SessionTracker::AttachedKeys(const wire::CloseSession& close) const {
  const auto found = sessions_.find(close.id());
  const bool known = found != sessions_.end() && found->second.opened_here &&
                     (close.token().empty() || Fnv1a64(close.token()) == found->second.token_hash);
  return known ? found->second.attached_keys : SessionFacts::kUnknown;
}

}  // namespace quorate::server
