#include "tests/property/model/state_model.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "client/proto/limits.h"
#include "raft/configuration.h"
#include "storage/state/commands/features.h"
#include "tests/property/model/range_model.h"

namespace quorate::property {
namespace {

using storage::Applied;
using storage::Outcome;

constexpr std::uint32_t kTtlVersion = 6;
constexpr std::uint32_t kRevocationVersion = 8;
constexpr std::uint32_t kGuardVersion = 9;
constexpr std::uint32_t kOpeningVersion = 10;
constexpr std::uint32_t kHistoryVersion = 11;
constexpr std::uint32_t kBoundedWorkVersion = 12;
constexpr std::uint32_t kRangeUpdatesVersion = 13;
constexpr std::uint32_t kFirstRevisionVersion = 14;
constexpr std::uint32_t kBackupRecordsVersion = 15;
constexpr std::uint32_t kAllowanceVersion = 16;
constexpr std::uint32_t kIdempotencyVersion = 17;
constexpr std::uint32_t kGlobalVersion = 18;
constexpr std::uint32_t kMixedWritesVersion = 20;
constexpr std::uint32_t kResultLimitVersion = 21;
constexpr std::uint32_t kRangeOpeningVersion = 22;
constexpr std::uint32_t kVisitPricesVersion = 22;
constexpr std::uint32_t kOneTransactionVersion = 23;
constexpr std::uint32_t kCommitKeyVersion = 23;
constexpr std::uint32_t kDigestsVersion = 24;
constexpr std::uint32_t kLargeDeletesVersion = 24;
constexpr std::uint32_t kGuardRevisionVersion = 24;
constexpr std::uint32_t kWriteRunsVersion = 24;
constexpr std::uint32_t kSentBackupsVersion = 24;
constexpr std::size_t kTokenBytes = 16;

void Reject(Applied& answer, Outcome outcome, std::uint64_t have = 0) {
  answer.outcome = outcome;
  answer.have = have;
}

bool ManagesSessions(const wire::Command& command) {
  return command.has_open_session() || command.has_keep_session() || command.has_close_session() ||
         command.has_end_sessions() || command.has_revoke_sessions();
}

bool NeedsHistoryVersion(const wire::Command& command) {
  return command.operation_case() >= wire::Command::kRangeTransaction &&
         command.operation_case() <= wire::Command::kExpireLeases;
}

std::uint64_t AnswerBytes(const ModelSession& session) {
  constexpr std::uint64_t kOverhead = 96;
  std::uint64_t bytes = 0;
  for (const auto& [seq, answer] : session.answers) bytes += answer.result.size() + kOverhead;
  return bytes;
}

constexpr std::size_t kShortResultBytes = 64;

void DropReceived(const wire::KeepSession& keep, ModelSession& session) {
  for (auto& [seq, answer] : session.answers) {
    if (answer.result.size() <= kShortResultBytes) continue;
    if (std::count(keep.received().begin(), keep.received().end(), seq) == 0) continue;
    answer.result.clear();
    answer.outcome = Outcome::kSessionSeqGone;
    answer.have = session.acked_below;
  }
}

}  // namespace

Applied StateModel::Apply(const raft::Entry& entry, bool exceeds, std::uint64_t carried) {
  carried_ = carried;
  exceeds_ = exceeds;
  Applied answer = Answer(entry);
  history_.EndEntry(entry.index, keys_);
  return answer;
}

Applied StateModel::Answer(const raft::Entry& entry) {
  Applied answer;
  answer.index = entry.index;
  answer.term = entry.term;
  answer.executed = {entry.index, entry.term};
  global_.BeginEntry(entry.term);
  if (entry.kind == raft::EntryKind::kConfiguration) {
    feature_version_ = raft::Configuration::Decode(entry.data.view())->feature_version;
    leases_.set_feature_version(feature_version_);
    if (entry.index == 1 && feature_version_ >= kFirstRevisionVersion) history_.BeginNewCluster();
  }
  if (entry.kind != raft::EntryKind::kCommand) return answer;
  wire::Command command;
  if (!command.ParseFromString(std::string(entry.data.view()))) {
    Reject(answer, Outcome::kRejected);
    return answer;
  }
  clock_us_ = std::max<std::uint64_t>(clock_us_, command.stamp_us());
  if (feature_version_ < kOpeningVersion && command.has_close_session()) {
    command.mutable_close_session()->clear_token();
  }
  if (feature_version_ < kAllowanceVersion) {
    command.clear_allowance();
    command.clear_chain();
    if (command.has_expire()) command.mutable_expire()->Clear();
    if (command.has_expire_leases()) command.mutable_expire_leases()->Clear();
  }
  if (feature_version_ < kIdempotencyVersion) {
    command.clear_idempotency();
    if (command.has_expire()) command.mutable_expire()->clear_results();
  }
  if (feature_version_ < kCommitKeyVersion && command.has_idempotency()) {
    command.mutable_idempotency()->clear_commit_only();
  }
  if (feature_version_ < kResultLimitVersion) command.clear_max_result_bytes();
  allowance_left_ = command.allowance() != 0 ? command.allowance() : kAmpleAllowance;
  if (allowance_left_ < command.budget()) {
    allowance_left_ = std::min<std::uint64_t>(allowance_left_ + carried_, command.budget());
  }
  exceeds_ = exceeds_ && allowance_left_ != kAmpleAllowance;
  if (command.starts_chain()) broken_chains_.erase(command.chain());
  if (broken_chains_.contains(command.chain())) {
    Reject(answer, Outcome::kDeferred);
    return answer;
  }
  global_.Admits(command, command.notice()) ? ExecuteOnce(command, answer)
                                            : Reject(answer, Outcome::kUnannounced);
  if (answer.outcome != Outcome::kDeferred) global_.notices.erase(command.notice());
  const bool is_retried =
      answer.outcome == Outcome::kUnannounced || answer.outcome == Outcome::kTooManyPending;
  const bool stops_run = is_retried && command.in_run() && feature_version_ >= kWriteRunsVersion;
  if ((answer.outcome == Outcome::kDeferred || stops_run) && command.chain() != 0) {
    broken_chains_.insert(command.chain());
  }
  return answer;
}

void StateModel::ExecuteOnce(const wire::Command& command, Applied& answer) {
  if (!MayUseSession(command)) {
    Reject(answer, Outcome::kSessionExpired);
  } else if (ExceedsForSession(command)) {
    Reject(answer, Outcome::kDeferred, 1);
  } else if (command.has_opening() && feature_version_ >= kOpeningVersion) {
    ExecuteOpening(command, answer);
  } else if (command.has_session()) {
    ExecuteInSession(command, answer);
  } else {
    Execute(command, answer);
  }
}

// Such a command does not even renew its session.
bool StateModel::ExceedsForSession(const wire::Command& command) {
  const std::uint64_t id = SessionOf(command);
  if (command.allowance() == 0 || id == 0 || id + 1 == 0) return false;
  if (command.has_close_session()) return exceeds_;
  const wire::SessionRef& ref = command.session();
  std::uint64_t price = 0;
  if (const ModelSession* const session = FindOpen(id)) {
    for (const auto& [seq, stored] : session->answers) {
      if (stored.result.size() <= kShortResultBytes) continue;
      if (seq == (command.has_opening() ? 1 : ref.seq())) price += stored.result.size() / 128;
      if (seq < ref.acked_below()) price += 4;
    }
  }
  return !Spend(price);
}

bool StateModel::Spend(std::uint64_t price) {
  if (price > allowance_left_) return false;
  allowance_left_ -= price;
  return true;
}

// Only permitted operations on keys and leases can exceed an allowance.
bool StateModel::DefersOperation(const wire::Command& command) const {
  return exceeds_ && access_.Permits(command) && !ManagesSessions(command) &&
         !command.has_change_access() && !command.has_change_history() &&
         !command.has_compact_history() && !command.has_update_backups() && !command.has_verify() &&
         !command.has_change_global() && !command.has_update_notices();
}

// Leaders name keys in the order of their deadlines, so the first that is not due ends the list.
void StateModel::Expire(const wire::Expire& expire) {
  if (expire.results()) return idempotency_.Forget(clock_us_);
  const auto end = std::ranges::find_if(expire.keys(), [this](const wire::Expire::Key& named) {
    return named.deadline_us() > clock_us_;
  });
  std::erase_if(keys_, [&](const auto& key) {
    const std::uint64_t deadline_us = key.second.head.deadline_us;
    const auto names = [&](const wire::Expire::Key& named) {
      return named.key() == key.first && named.deadline_us() == deadline_us;
    };
    return deadline_us != 0 && deadline_us <= clock_us_ &&
           (expire.keys().empty() || std::any_of(expire.keys().begin(), end, names));
  });
}

void StateModel::Restore(bool restart_clock) {
  while (!sessions_.empty()) Erase(sessions_.begin()->first);
  cancelled_tokens_.clear();
  broken_chains_.clear();
  global_.notices.clear();
  const auto has_ttl = [](const auto& key) { return key.second.head.deadline_us != 0; };
  const bool needs_clock = std::ranges::any_of(keys_, has_ttl) || !leases_.all().empty() ||
                           history_.status().floor != 0 || idempotency_.bytes() > 0;
  if (restart_clock && !needs_clock) clock_us_ = 0;
  history_.Restore(keys_);
}

std::uint64_t StateModel::SessionOf(const wire::Command& command) const {
  std::uint64_t id = command.session().id();
  if (command.has_keep_session()) id = command.keep_session().id();
  if (command.has_close_session()) id = command.close_session().id();
  if (!command.close_session().token().empty()) id = SessionWith(command.close_session().token());
  if (command.has_opening() && feature_version_ >= kOpeningVersion) {
    id = SessionWith(command.opening().token());
  }
  return id;
}

bool StateModel::MayUseSession(const wire::Command& command) {
  const std::uint64_t id = SessionOf(command);
  if (access_.index == 0 || !sessions_.contains(id)) return true;
  std::string& owner = sessions_[id].user;
  if (!access_.enforced && owner.empty()) owner = command.user();
  return !access_.enforced || owner == command.user() ||
         (command.has_close_session() && feature_version_ >= kRevocationVersion &&
          access_.IsAdministrator(command.user()));
}

void StateModel::ExecuteInSession(const wire::Command& command, Applied& answer) {
  constexpr std::uint64_t kMaxAnswerBytes = 4 << 20;
  const wire::SessionRef& ref = command.session();
  if (ManagesSessions(command) || command.has_expire() || ref.seq() == 0 ||
      ref.acked_below() > ref.seq()) {
    return Reject(answer, Outcome::kRejected);
  }
  ModelSession* const session = FindOpen(ref.id());
  if (session == nullptr) return Reject(answer, Outcome::kSessionExpired);
  Renew(*session);
  session->acked_below = std::max<std::uint64_t>(session->acked_below, ref.acked_below());
  auto& answers = session->answers;
  answers.erase(answers.begin(), answers.lower_bound(session->acked_below));
  if (ref.seq() < session->acked_below) {
    return Reject(answer, Outcome::kSessionSeqGone, session->acked_below);
  }
  if (answers.contains(ref.seq())) {
    Applied earlier = answers[ref.seq()];
    earlier.index = answer.index;
    earlier.term = answer.term;
    earlier.repeated = true;
    answer = earlier;
    return;
  }
  if (ref.ordered() && ref.seq() - 1 != session->last_seq) {
    return Reject(answer, Outcome::kOutOfOrder, session->last_seq);
  }
  // No generated log comes near the limits of the whole cluster.
  const bool oldest = ref.seq() == 1 || ref.seq() == session->acked_below;
  const bool exempt = feature_version_ >= kMixedWritesVersion && (oldest || ref.reports_received());
  if (!exempt && AnswerBytes(*session) >= kMaxAnswerBytes) {
    return Reject(answer, Outcome::kTooManyPending, AnswerBytes(*session));
  }
  if (PassesGuard(command, answer)) Execute(command, answer);
  if (answer.outcome == Outcome::kDeferred) return;
  session->last_seq = std::max<std::uint64_t>(session->last_seq, ref.seq());
  answers[ref.seq()] = answer;
}

// An opening write equals an OpenSession followed by seq 1, and is undone if either fails.
void StateModel::ExecuteOpening(const wire::Command& command, Applied& answer) {
  const std::string& token = command.opening().token();
  const bool opens = command.has_range_transaction() ? feature_version_ >= kRangeOpeningVersion
                                                     : command.has_transaction();
  if (!opens || command.has_session() || token.size() != kTokenBytes) {
    return Reject(answer, Outcome::kRejected);
  }
  if (std::ranges::count(cancelled_tokens_, token) > 0) {
    return Reject(answer, Outcome::kSessionExpired);
  }
  wire::Command first = command;
  first.mutable_session()->set_seq(1);
  first.mutable_session()->set_id(SessionWith(token));
  if (first.session().id() != 0) return ExecuteInSession(first, answer);
  if (!access_.Permits(command)) return Reject(answer, Outcome::kDenied);
  wire::Command open;
  open.set_user(command.user());
  open.mutable_open_session()->set_ttl_us(command.opening().ttl_us());
  Execute(open, answer);
  if (answer.outcome != Outcome::kDone) return;
  answer.result.clear();
  sessions_[answer.index].token = token;
  first.mutable_session()->set_id(answer.index);
  ExecuteInSession(first, answer);
  if (answer.outcome != Outcome::kDone) Erase(answer.index);
}

void StateModel::CloseByToken(const wire::CloseSession& close, Applied& answer) {
  const std::string& token = close.token();
  constexpr std::size_t kMaxCancelled = 1'024;
  if (token.size() != kTokenBytes) return Reject(answer, Outcome::kRejected);
  if (std::ranges::count(cancelled_tokens_, token) == 0) cancelled_tokens_.push_back(token);
  if (cancelled_tokens_.size() > kMaxCancelled) cancelled_tokens_.pop_front();
  if (FindOpen(SessionWith(token)) != nullptr) {
    Erase(SessionWith(token));
  } else if (close.id() != 0) {
    Reject(answer, Outcome::kSessionExpired);
  }
}

std::uint64_t StateModel::SessionWith(const std::string& token) const {
  for (const auto& [id, session] : sessions_) {
    if (!token.empty() && session.token == token) return id;
  }
  return 0;
}

bool StateModel::PassesGuard(const wire::Command& command, Applied& answer) {
  const std::string& key = command.session().guard_key();
  if (key.empty() || feature_version_ < kGuardVersion) return true;
  wire::Command read;
  read.set_user(command.user());
  read.mutable_transaction()->add_then()->set_get(key);
  if (!access_.Permits(read)) {
    Reject(answer, Outcome::kDenied);
    return false;
  }
  const std::size_t value_bytes = keys_.contains(key) ? keys_.at(key).value->size() : 0;
  if (!Spend(feature_version_ < kVisitPricesVersion ? 24 + key.size() / 32 + value_bytes / 128
                                                    : 4 + key.size() / 128)) {
    Reject(answer, Outcome::kDeferred, 1);
    return false;
  }
  const std::uint64_t revision =
      feature_version_ >= kGuardRevisionVersion ? command.session().guard_revision() : 0;
  if (keys_.contains(key) && keys_.at(key).head.owner == command.session().id() &&
      (revision == 0 || keys_.at(key).head.mod_index == revision)) {
    return true;
  }
  Reject(answer, Outcome::kLockLost);
  return false;
}

void StateModel::Execute(const wire::Command& command, Applied& answer) {
  if (DefersOperation(command)) return Reject(answer, Outcome::kDeferred, 1);
  if (!UsesIdempotencyKey(command)) return ExecuteOperation(command, answer);
  if (!idempotency_.Admit(command, answer)) return;
  ExecuteOperation(command, answer);
  idempotency_.Store(command, answer, clock_us_);
}

// Only permitted writes of keys and leases do.
bool StateModel::UsesIdempotencyKey(const wire::Command& command) const {
  const int operation = command.operation_case();
  const bool writes =
      (operation >= wire::Command::kPut && operation <= wire::Command::kDeleteRange) ||
      command.has_touch() || command.has_range_transaction() || command.has_grant_lease() ||
      command.has_keep_lease() || command.has_revoke_lease();
  return command.has_idempotency() && !command.has_opening() && writes && access_.Permits(command);
}

void StateModel::ExecuteOperation(const wire::Command& command, Applied& answer) {
  if (NeedsHistoryVersion(command)) return ExecuteHistoryFeature(command, answer);
  if (command.has_update_backups()) return UpdateBackups(command, answer);
  if (command.has_change_global() || command.has_update_notices()) {
    return ExecuteGlobal(command, answer);
  }
  if (!access_.Permits(command)) return Reject(answer, Outcome::kDenied);
  if (ManagesSessions(command)) return ManageSessions(command, answer);
  if (command.has_change_access()) return ChangeAccess(command.change_access(), answer);
  if (command.has_verify()) return;
  if (command.has_expire()) return Expire(command.expire());
  ExecuteOnKeys(command, ContextOf(command, answer.index), keys_, answer);
}

void StateModel::ExecuteGlobal(const wire::Command& command, Applied& answer) {
  if (feature_version_ < kGlobalVersion) {
    return Reject(answer, access_.enforced ? Outcome::kDenied : Outcome::kRejected);
  }
  if (!access_.Permits(command)) return Reject(answer, Outcome::kDenied);
  command.has_change_global() ? global_.Execute(command.change_global(), answer)
                              : global_.Execute(command.update_notices(), answer);
}

void StateModel::UpdateBackups(const wire::Command& command, Applied& answer) {
  const wire::UpdateBackups& update = command.update_backups();
  if (feature_version_ < (update.has_sent_at_us() ? kSentBackupsVersion : kBackupRecordsVersion)) {
    return Reject(answer, access_.enforced ? Outcome::kDenied : Outcome::kRejected);
  }
  if (!access_.Permits(command)) return Reject(answer, Outcome::kDenied);
  const std::uint64_t now = update.now_us();
  const std::uint64_t time = update.has_sent_at_us() ? update.sent_at_us() : update.current_at_us();
  if (time == 0 && !update.has_max_age_us()) return Reject(answer, Outcome::kRejected);
  const bool was_expected = backups_.max_age_us != 0;
  backups_.expected_since_us = was_expected ? std::min(backups_.expected_since_us, now) : now;
  if (time == 0) {
    backups_.max_age_us = update.max_age_us();
    return;
  }
  if (update.has_sent_at_us()) {
    backups_.sent_at_us = std::min(time, now);
    backups_.sent_index = now != 0 ? update.index() : 0;
    return;
  }
  if (time < backups_.current_at_us && backups_.current_at_us <= now) return;
  backups_.current_at_us = std::min(time, now);
  backups_.index = update.index();
}

WriteContext StateModel::ContextOf(const wire::Command& command, raft::Index index) const {
  return {.index = index,
          .session = command.session().id(),
          .clock_us = clock_us_,
          .has_ttls = feature_version_ >= kTtlVersion,
          .has_leases = feature_version_ >= kHistoryVersion,
          .has_bounded_work = feature_version_ >= kBoundedWorkVersion,
          .has_range_updates = feature_version_ >= kRangeUpdatesVersion,
          .has_digests = feature_version_ >= kDigestsVersion,
          .has_version_23 = feature_version_ >= kOneTransactionVersion,
          .has_large_deletes = feature_version_ >= kLargeDeletesVersion,
          .history = history_,
          .leases = leases_,
          .user = {command.user(), access_, keys_},
          .max_result_bytes = command.max_result_bytes()};
}

void StateModel::ExecuteHistoryFeature(const wire::Command& command, Applied& answer) {
  // An older release sees a command without an operation.
  if (feature_version_ < kHistoryVersion) {
    return Reject(answer, access_.enforced ? Outcome::kDenied : Outcome::kRejected);
  }
  if (command.has_session() && (command.has_maintain_history() || command.has_expire_leases())) {
    return Reject(answer, Outcome::kRejected);
  }
  if (!access_.Permits(command)) return Reject(answer, Outcome::kDenied);
  if (command.has_range_transaction()) {
    ExecuteOnRanges(command.range_transaction(), ContextOf(command, answer.index), keys_, answer);
    if (answer.outcome == Outcome::kTooMuchVisited && command.allowance() != 0) {
      Reject(answer, Outcome::kDeferred, 1);
    }
  } else if (command.has_change_history()) {
    wire::ChangeHistory change = command.change_history();
    if (feature_version_ >= kRangeUpdatesVersion && history_.status().enabled &&
        history_.status().prefix.empty() && !change.enable().empty() &&
        change.enable().size() <= wire::kMaxKeyBytes) {
      change.set_enable("");
      // Subtracting 1 makes 0, which means no limit, the highest value.
      if (change.retention_us() - 1 < history_.status().retention_us - 1)
        change.clear_retention_us();
      if (change.max_bytes() - 1 < history_.status().max_bytes - 1) change.clear_max_bytes();
    }
    history_.Change(change, answer);
  } else if (command.has_compact_history()) {
    if (!access_.May(command.user(), /*write=*/true, PrefixRange(history_.status().prefix))) {
      return Reject(answer, Outcome::kDenied);
    }
    history_.Compact(command.compact_history(), answer);
  } else if (command.has_maintain_history()) {
    history_.Maintain(clock_us_);
  } else {
    leases_.Execute(command, access_, clock_us_, keys_, answer);
  }
}

void StateModel::ManageSessions(const wire::Command& command, Applied& answer) {
  wire::WriteResult result;
  if (command.has_open_session()) {
    const std::uint64_t ttl_us = command.open_session().ttl_us();
    if (ttl_us < wire::kMinSessionTtlUs || ttl_us > wire::kMaxSessionTtlUs) {
      return Reject(answer, Outcome::kRejected);
    }
    Renew(sessions_[answer.index] = {.user = command.user(), .ttl_us = ttl_us});
    result.set_ttl_us(ttl_us);
  } else if (command.has_keep_session()) {
    ModelSession* const session = FindOpen(command.keep_session().id());
    if (session == nullptr) return Reject(answer, Outcome::kSessionExpired);
    Renew(*session);
    if (feature_version_ >= kMixedWritesVersion) DropReceived(command.keep_session(), *session);
    result.set_ttl_us(session->ttl_us);
  } else if (!command.close_session().token().empty()) {
    return CloseByToken(command.close_session(), answer);
  } else if (command.has_close_session()) {
    const std::uint64_t id = command.close_session().id();
    if (FindOpen(id) == nullptr) return Reject(answer, Outcome::kSessionExpired);
    Erase(id);
  } else if (command.has_revoke_sessions()) {
    if (feature_version_ < kRevocationVersion) return Reject(answer, Outcome::kRejected);
    result.set_deleted(Revoke(command.revoke_sessions()));
  }
  for (const std::uint64_t id : command.end_sessions().id()) {
    if (FindOpen(id) == nullptr || sessions_[id].deadline_us <= clock_us_) Erase(id);
  }
  answer.result = result.SerializeAsString();
}

void StateModel::ChangeAccess(const wire::ChangeAccess& change, Applied& answer) {
  access_.Change(change, feature_version_, answer);
  if (answer.outcome != Outcome::kDone || feature_version_ < kRevocationVersion) return;
  for (auto& [id, session] : sessions_) {
    for (const std::string& user : change.removed_users()) {
      if (!user.empty() && user == session.user) session.ended = true;
    }
  }
}

std::uint64_t StateModel::Revoke(const wire::RevokeSessions& revoke) {
  std::vector<std::uint64_t> selected;
  for (const auto& [id, session] : sessions_) {
    const bool named = std::count(revoke.id().begin(), revoke.id().end(), id) > 0;
    const bool owned = !session.user.empty() && session.user == revoke.owner();
    if (!session.ended && (revoke.all() || named || owned)) selected.push_back(id);
  }
  for (const std::uint64_t id : selected) Erase(id);
  return selected.size();
}

ModelSession* StateModel::FindOpen(std::uint64_t id) {
  const auto session = sessions_.find(id);
  return session == sessions_.end() || session->second.ended ? nullptr : &session->second;
}

void StateModel::Renew(ModelSession& session) const {
  const std::uint64_t until_the_end = std::numeric_limits<std::uint64_t>::max() - clock_us_;
  session.deadline_us = clock_us_ + std::min(session.ttl_us, until_the_end);
}

void StateModel::Erase(std::uint64_t id) {
  if (sessions_.erase(id) == 0) return;
  std::erase_if(keys_, [id](const auto& key) { return key.second.head.owner == id; });
}

}  // namespace quorate::property
