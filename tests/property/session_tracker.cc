#include "tests/property/session_tracker.h"

#include <algorithm>
#include <utility>

#include "client/common/fnv.h"
#include "client/proto/wire.pb.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::property {
namespace {

std::uint64_t CountAttachingPuts(const wire::Command& command) {
  if (command.has_range_transaction()) {
    return storage::CountAttachingPuts(command.range_transaction());
  }
  if (!command.has_transaction()) {
    return command.put().attach() || command.compare_and_set().attach() ? 1 : 0;
  }
  const auto attaches = [](const wire::Operation& operation) { return operation.put().attach(); };
  return static_cast<std::uint64_t>(
      std::max(std::ranges::count_if(command.transaction().then(), attaches),
               std::ranges::count_if(command.transaction().otherwise(), attaches)));
}

}  // namespace

SessionFacts SessionTracker::OnAdmitted(const wire::Command& command, std::uint64_t ticket,
                                        std::string_view user) {
  if (command.has_close_session()) {
    return {.attached_keys = AttachedKeys(user, command.close_session())};
  }
  if (command.has_opening()) {
    const std::uint64_t token_hash = Fnv1a64(command.opening().token());
    opening_[ticket] = {
        std::string(user),
        {.highest_seq = 1, .attached_keys = CountAttachingPuts(command), .token_hash = token_hash}};
    const bool may_be_retry = Known(user, token_hash).highest_seq != 0;
    Record(user, token_hash).highest_seq = 1;
    return {.may_be_retry = may_be_retry};
  }
  if (command.has_open_session()) opening_[ticket] = {std::string(user), {}};
  if (!command.has_session()) return {};
  const wire::SessionRef& ref = command.session();
  Seen& seen = Record(user, ref.id());
  if (std::exchange(seen.failures, failures_) != failures_) seen.acked_below = 0;
  const SessionFacts facts{
      .may_be_retry = ref.seq() <= Known(user, ref.id()).highest_seq,
      .acknowledged =
          ref.acked_below() - std::min<std::uint64_t>(ref.acked_below(), seen.acked_below)};
  seen.highest_seq = std::max<std::uint64_t>(seen.highest_seq, ref.seq());
  seen.acked_below += facts.acknowledged;
  seen.attached_keys += CountAttachingPuts(command);
  return facts;
}

void SessionTracker::OnFinished(std::uint64_t ticket, const storage::Applied& applied) {
  if (applied.outcome == storage::Outcome::kDeferred ||
      applied.outcome == storage::Outcome::kRejected ||
      applied.outcome == storage::Outcome::kSessionExpired) {
    ++failures_;
  }
  if (opening_.empty()) return;
  const auto opening = opening_.extract(ticket);
  if (opening.empty() || applied.repeated || applied.outcome != storage::Outcome::kDone) {
    return;
  }
  // The id is the entry's index, so a client may have guessed it and sent writes already.
  const Seen& opened = opening.mapped().seen;
  Seen& seen = Record(opening.mapped().user, applied.index);
  seen.highest_seq = std::max(seen.highest_seq, opened.highest_seq);
  seen.attached_keys += opened.attached_keys;
  seen.token_hash = opened.token_hash;
  seen.opened_here = true;
}

SessionTracker::Seen& SessionTracker::Record(std::string_view user, std::uint64_t id) {
  return by_user_[std::string(user)][id];
}

// While access control is off, everyone may use every session.
SessionTracker::Seen SessionTracker::Known(std::string_view user, std::uint64_t id) const {
  Seen known;
  const auto add = [&](const auto& table) {
    const auto found = table.second.find(id);
    if (found == table.second.end()) return;
    const Seen& seen = found->second;
    known.highest_seq = std::max(known.highest_seq, seen.highest_seq);
    known.attached_keys += seen.attached_keys;
    if (!seen.opened_here || (!user.empty() && table.first != user)) return;
    known.token_hash = seen.token_hash;
    known.opened_here = true;
  };
  if (user.empty()) {
    std::ranges::for_each(by_user_, add);
    return known;
  }
  for (const std::string_view name : {user, std::string_view()}) {
    if (const auto table = by_user_.find(name); table != by_user_.end()) add(*table);
  }
  return known;
}

std::uint64_t SessionTracker::AttachedKeys(std::string_view user,
                                           const wire::CloseSession& close) const {
  const Seen seen = Known(user, close.id());
  const bool known =
      seen.opened_here && (close.token().empty() || Fnv1a64(close.token()) == seen.token_hash);
  return known ? seen.attached_keys : SessionFacts::kUnknown;
}

}  // namespace quorate::property
