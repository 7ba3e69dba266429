#include "src/server/protocol/read_consistency.h"

#include <algorithm>
#include <cstdlib>
#include <format>
#include <string>
#include <utility>

#include "client/proto/limits.h"
#include "raft/format.h"
#include "src/node/replica.h"
#include "src/server/protocol/errors.h"

namespace quorate::server {
namespace {

std::uint64_t Micros(raft::Duration duration) {
  return duration.count() < 0 ? 0 : static_cast<std::uint64_t>(duration.count());
}

wire::Basis ToWire(Proof::Basis basis) {
  switch (basis) {
    case Proof::Basis::kNone:
      return wire::NONE;
    case Proof::Basis::kReadIndex:
      return wire::READ_INDEX;
    case Proof::Basis::kLease:
      return wire::LEASE;
    case Proof::Basis::kAnchor:
      return wire::ANCHOR;
  }
  std::abort();
}

double Millis(raft::Duration duration) {
  return static_cast<double>(duration.count()) / 1000;
}

std::string StaleReason(const Read& read) {
  const Refusal& refusal = read.refusal;
  std::string text =
      refusal.age ? std::format("the best staleness bound that this node can prove is {:.3f} ms",
                                Millis(*refusal.age))
                  : std::string("this node cannot prove a staleness bound yet");
  text += std::format(", but the read requires {:.3f} ms", Millis(*read.need.max_age));
  if (refusal.needed > refusal.here) {
    text += std::format(". The read needs index {}, and the applied index is {}", refusal.needed,
                        refusal.here);
  }
  return text;
}

const char* TokenName(bool as_of) {
  return as_of ? "as-of token" : "session token";
}

std::string DivergedReason(const Divergence& diverged, const ReadNeed& need) {
  if (need.incarnation != 0 && diverged.token == need.incarnation) {
    return std::format(
        "the {} is from incarnation {:016x}, but this cluster is incarnation {:016x}. "
        "The cluster was restored from a backup or recreated, so discard the token",
        TokenName(need.exact), diverged.token, diverged.here);
  }
  return std::format(
      "the {} has term {} at index {}, but the committed entry has term {}. The token "
      "is from a different history, so discard it",
      TokenName(need.exact), diverged.token, need.min_index, diverged.here);
}

std::string DeadlineReason(const Read& read) {
  switch (read.next.step) {
    case ReadVerdict::Step::kConfirm:
      return "the deadline passed before the leader confirmed the read";
    case ReadVerdict::Step::kWaitForApply:
      return std::format(
          "the deadline passed before this node applied index {} (its applied index is {})",
          read.refusal.needed, read.refusal.here);
    default:
      return "the deadline passed while this node was reading from disk";
  }
}

std::string UnconfirmedReason(wire::Code because) {
  switch (because) {
    case wire::NO_LEADER:
      return "no leader is known: an election may be in progress, or a majority of nodes cannot "
             "reach each other";
    case wire::LEADER_CHANGED:
      return "the leader changed or became unreachable while confirming the read. Retry";
    case wire::OVERLOADED:
      return "the leader has too many forwarded reads pending. Back off and retry";
    case wire::NO_QUORUM:
      return "a majority of nodes has not confirmed this node's leadership";
    default:
      return "";
  }
}

std::string ReadRejectionReason(const Read& read) {
  const Refusal& refusal = read.refusal;
  switch (refusal.code) {
    case wire::STALE:
      return StaleReason(read);
    case wire::NOT_CAUGHT_UP:
      if (refusal.apply_stopped) {
        return std::format(
            "this node's database is corrupt, so it has stopped applying entries "
            "at index {}. Run `quorate doctor`",
            refusal.here);
      }
      if (read.need.min_index > refusal.here) {
        return std::format("this node has applied up to index {}, but the {} needs {}",
                           refusal.here, read.need.exact ? "read" : "session", read.need.min_index);
      }
      if (refusal.needed == 0) {
        return "this node has a new data directory and does not know yet how far it lags";
      }
      return std::format(
          "this node restarted and has applied up to index {}, but may have served index {} before "
          "the restart",
          refusal.here, refusal.needed);
    case wire::FUTURE_TOKEN:
      return std::format(
          "the commit index confirmed by a quorum is {}, but the {} has index {}. {}", refusal.here,
          TokenName(read.need.exact), refusal.needed,
          read.need.exact ? "Read as of an index that has been committed"
                          : "The token is from another cluster, or refers to data that was lost");
    case wire::DIVERGED:
      return DivergedReason(*refusal.diverged, read.need);
    case wire::CLOCK_JUMP:
      return "this node's clock jumped backwards, so it cannot prove a staleness bound until it "
             "hears from the leader. Retry, or use another node";
    case wire::DEADLINE:
      return DeadlineReason(read);
    default:
      return UnconfirmedReason(refusal.code);
  }
}

std::string DecisionReason(const Read& read) {
  switch (read.decision) {
    case Decision::kServedLocally:
      return "the local state already met the read level";
    case Decision::kWaitedForApply:
      return "the node waited until it had applied the required entries";
    case Decision::kConfirmed:
      if (read.confirmation->lease) {
        return "the leader confirmed the commit index under its lease";
      }
      if (read.confirmation->polled) {
        return "a poll of the nearest majority confirmed the commit index";
      }
      return "the read needed the leader to confirm the commit index";
    case Decision::kServedUnmet:
      return "the read level was not met, and the request allowed serving it anyway";
    case Decision::kRefused:
      break;
  }
  return ReadRejectionReason(read);
}

// Follows the reason for the decision.
const char* LocalityReason(storage::Locality locality) {
  using enum storage::Locality;
  switch (locality) {
    case kNotAsked:
      break;
    case kLocal:
      return ". The keys are current, because they are global and no write to them is announced";
    case kNoPrefix:
      return ". The read was not local, because a key is not under a global prefix";
    case kOpenNotice:
      return ". The read was not local, because a write that affects its keys is announced";
    case kOldAnchor:
      return ". The read was not local, because the node's state is older than the global wait";
    case kTokenAhead:
      return ". The read was not local, because the node had not applied the token";
    case kMayExpire:
      return ". The read was not local, because a key has a TTL, a lease or a session";
    case kUnvisitedKeys:
      return ". The read was not local, because it is a count or has more than one page";
  }
  return "";
}

// A read as of an index ignores the session token.
const wire::Token& RequiredToken(const wire::Freshness& freshness) {
  return freshness.has_as_of() ? freshness.as_of() : freshness.token();
}

// Returns null if the request may be read as of its index.
const char* InvalidAsOfReason(const wire::Freshness& freshness) {
  if (freshness.as_of().index() == 0) {
    return "as_of has the index 0. Use the token or the index of an earlier reply";
  }
  if (freshness.has_max_age_us()) return "a read as of an index has no age: omit max_age_us";
  if (static_cast<OnUnmet>(freshness.on_unmet()) == OnUnmet::kServeAnyway) {
    return "a read as of an index cannot be served from another state: set on_unmet to wait or "
           "refuse";
  }
  return nullptr;
}

// For a token that arrives before the node knows its cluster. Nobody can overwrite the log of a
// sole member, so it already knows which incarnation, if any, can have issued a valid token.
wire::Error UnknownClusterError(const raft::Raft& core, const wire::Freshness& freshness) {
  const wire::Token& token = RequiredToken(freshness);
  const raft::Configuration& latest = core.configuration();
  const bool is_sole_member = latest.members.size() == 1 && latest.IsVoter(core.id());
  if (is_sole_member && token.incarnation() != 0 && token.incarnation() != latest.incarnation) {
    return MakeError(
        wire::DIVERGED,
        std::format("the {} is older than this cluster, which has just been created or "
                    "restored from a backup. Discard the token",
                    TokenName(freshness.has_as_of())),
        HistoryMismatch{latest.incarnation, token.incarnation()});
  }
  return MakeError(wire::NOT_CAUGHT_UP,
                   "this node does not know its cluster yet. Retry, or use another node",
                   NotCaughtUp{0, token.index()});
}

Validation<wire::Error> ValidateFreshness(const wire::Freshness& freshness,
                                          const Replica& replica) {
  if (freshness.max_age_us() > wire::kMaxAgeUs) {
    return std::unexpected(MakeError(
        wire::INVALID,
        std::format(
            "max_age is {} us, but the limit is {} us (one day). Use an eventual read instead",
            freshness.max_age_us(), wire::kMaxAgeUs),
        OverLimit{freshness.max_age_us(), wire::kMaxAgeUs}));
  }
  if (freshness.has_max_lag() && freshness.max_age_us() == 0) {
    return std::unexpected(MakeError(wire::INVALID, "max_lag requires a max_age_us above 0"));
  }
  if (!wire::OnUnmet_IsValid(freshness.on_unmet())) {
    return std::unexpected(MakeError(
        wire::INVALID,
        std::format("on_unmet is {}, but must be 0 (wait), 1 (refuse) or 2 (serve anyway)",
                    static_cast<int>(freshness.on_unmet()))));
  }
  if (const char* reason = freshness.has_as_of() ? InvalidAsOfReason(freshness) : nullptr) {
    return std::unexpected(MakeError(wire::INVALID, reason));
  }
  const std::uint64_t token_cluster = RequiredToken(freshness).cluster_id();
  const std::uint64_t cluster_id = replica.cluster_id();
  if (token_cluster != 0 && cluster_id == 0) {
    return std::unexpected(UnknownClusterError(replica.core(), freshness));
  }
  if (token_cluster != 0 && token_cluster != cluster_id) {
    return std::unexpected(
        MakeError(wire::DIVERGED,
                  std::format("the {} is from cluster {:016x}, but this is cluster "
                              "{:016x}. Discard the token",
                              TokenName(freshness.has_as_of()), token_cluster, cluster_id),
                  HistoryMismatch{cluster_id, token_cluster}));
  }
  return {};
}

}  // namespace

Validation<wire::Error> ParseFreshness(const wire::Freshness& freshness, const Replica& replica,
                                       ReadNeed& need) {
  if (auto valid = ValidateFreshness(freshness, replica); !valid) return valid;
  if (freshness.has_max_age_us()) {
    need.max_age = raft::Duration(static_cast<std::int64_t>(freshness.max_age_us()));
    need.max_lag = freshness.max_lag();
  }
  need.on_unmet = static_cast<OnUnmet>(freshness.on_unmet());
  const wire::Token& token = RequiredToken(freshness);
  need.min_index = token.index();
  need.min_term = token.term();
  need.incarnation = token.incarnation();
  need.exact = freshness.has_as_of();
  return {};
}

LevelKind KindOf(const wire::Freshness& freshness) {
  if (freshness.has_as_of()) return LevelKind::kAsOf;
  if (!freshness.has_max_age_us()) {
    return freshness.token().index() > 0 ? LevelKind::kSession : LevelKind::kEventual;
  }
  if (freshness.max_age_us() > 0) return LevelKind::kBounded;
  return freshness.local() ? LevelKind::kStrongLocal : LevelKind::kStrong;
}

Certifier CertifierOf(const Replica& replica, const ReadNeed& need) {
  const raft::Raft& core = replica.core();
  return {.id = core.id(),
          .term = core.term(),
          .incarnation = core.incarnation(),
          .as_of_term = need.exact ? core.log().TermAt(need.min_index) : std::nullopt};
}

void FillCertificate(const Certifier& node, const Read& read, const Proof& proof, raft::Position at,
                     wire::Certificate& out) {
  out.set_node_id(node.id);
  out.set_node_term(node.term);
  out.set_applied_index(at.index);
  out.set_entry_term(at.term);
  out.set_incarnation(node.incarnation);
  out.set_waited_us(Micros(read.waited_apply + read.waited_confirm));
  if (read.need.exact) {
    // Once the log has been compacted, only the token knows the entry's term.
    out.set_applied_index(read.need.min_index);
    out.set_entry_term(node.as_of_term.value_or(read.need.min_term));
    out.set_basis(wire::AS_OF);
    out.set_fresh_index(at.index);
    return;
  }
  out.set_basis(ToWire(proof.basis));
  out.set_keys_current(read.locality == storage::Locality::kLocal);
  if (proof.basis == Proof::Basis::kNone) return;
  out.set_age_us(Micros(proof.age));
  out.set_fresh_index(proof.fresh_index);
  out.set_lag(proof.lag);
  out.set_via_leader(proof.via_leader);
}

std::uint64_t RemainingTtlAt(std::uint64_t deadline_us, std::uint64_t cluster_clock_us) {
  return std::max(deadline_us, cluster_clock_us + wire::kMinKeyTtlUs) - cluster_clock_us;
}

void FillExplanation(const Replica& replica, const Read& read, wire::Explanation& out) {
  const raft::Raft& core = replica.core();
  const ReadPath& reads = replica.reads();
  const raft::Index applied = replica.state().applied().index;
  out.set_node_id(core.id());
  out.set_role(raft::ToString(core.role()));
  out.set_leader(core.leader());
  out.set_decision(static_cast<wire::Decision>(read.decision));
  const bool failed_locally = read.refused() && read.locality == storage::Locality::kLocal;
  out.set_reason(DecisionReason(read) + (failed_locally ? "" : LocalityReason(read.locality)));
  out.set_applied(applied);
  out.set_commit(core.commit());
  if (const auto age = reads.AgeAt(applied, read.judged)) out.set_local_age_us(Micros(*age));
  if (!reads.anchors().empty()) {
    const raft::Anchor& newest = reads.anchors().newest();
    out.set_anchor_age_us(Micros(AgeOf(newest.at, read.judged)));
    out.set_anchor_index(newest.index);
  }
  out.set_waited_apply_us(Micros(read.waited_apply));
  out.set_waited_confirm_us(Micros(read.waited_confirm));
  out.set_typical_confirm_us(Micros(reads.typical_confirm()));
  out.set_caught_up(reads.CaughtUp(applied));
}

wire::Error ReadError(const Read& read) {
  const Refusal& refusal = read.refusal;
  wire::Error error;
  error.set_code(refusal.code);
  error.set_have(refusal.diverged ? refusal.diverged->here : refusal.here);
  error.set_want(refusal.diverged ? refusal.diverged->token : refusal.needed);
  if (refusal.age) error.set_age_us(Micros(*refusal.age));
  error.set_because(refusal.because);
  std::string message = ReadRejectionReason(read);
  if (refusal.because != wire::OK) {
    message += ". Confirmation by the leader also failed: " + UnconfirmedReason(refusal.because);
  }
  error.set_message(std::move(message));
  return error;
}

}  // namespace quorate::server
