// Who writes exactly once: sessions, the answers that they may ask for again, and the cluster clock
// that they end by.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "client/proto/wire.pb.h"
#include "storage/state/key_space.h"
#include "storage/state/allowance/broken_chains.h"
#include "storage/state/allowance/chain_balances.h"
#include "storage/state/commands/features.h"
#include "storage/state/commands/sessions/opening_tokens.h"
#include "storage/state/commands/sessions/response_ledger.h"
#include "storage/state/commands/sessions/session_responses.h"
#include "storage/state/commands/sessions/session_usage.h"
#include "storage/state/commands/step_budget.h"

namespace quorate::storage {

class AttachedKeyWindow;

// These decide what commands do, and every node must decide alike: fixed for ever. kMaxSessions and
// kMaxSessionPending of the wire contract belong to them.
inline constexpr std::size_t kMaxSessionAnswerBytes = 4 << 20;  // kept for one session
inline constexpr std::size_t kMaxEndedKeys = kMaxStepKeys;  // deleted by one command that ends sessions

struct Session {
  std::uint64_t ttl_us = 0;
  std::uint64_t deadline_us = 0;  // on the cluster clock
  std::uint64_t acked_below = 0;
  std::uint64_t last_seq = 0;  // the largest executed
  bool ended = false;          // it takes nothing any more; some of its keys may be left
  SessionResponses answers;  // from acked_below on
  std::size_t answer_bytes = 0;
  std::size_t long_bytes = 0;  // the part of answer_bytes that is not in memory
  std::string user{};  // whose it is; empty: it was opened before there were users
  SessionUsage::Account account{};  // of `user`
};

// In memory except for long results, so that only a retry may read from the disk. Changes go to
// rows of the key space, in the batch that holds what else the commands did; a session's row once
// in a batch, by WriteRows(). A batch that could not be written: Clear(), and load the rows again.
//
//   row                                key space row's value
//   session/attached/ID KEY            nothing: the key was attached to the session, and may be yet
//   session/clock                      u64
//   session/head/ID                    everything but long results
//   session/result/ID SEQ              a long result: written once, not with every batch
//
// opening_tokens.h, broken_chains.h and chain_balances.h have four more kinds of rows.
// IDs and SEQs are as in ordered_number.h. Not thread-safe: the applier's.
class Sessions {
 public:
  const OpeningTokens& tokens() const { return tokens_; }
  BrokenChains& chains() { return chains_; }
  ChainBalances& balances() { return balances_; }
  // As of the last WriteRows(). Any thread.
  const ResponseLedger& ledger() const { return *ledger_; }

  // Of rows to load, in order of their names: [RowsBegin(), RowsEnd()). All rows of sessions, those
  // of attached keys included: [kAllRows, RowsEnd()).
  static constexpr std::string_view kAllRows = "session/";
  static constexpr std::string_view kClockRow = "session/clock";
  static constexpr std::string_view RowsBegin() { return OpeningTokens::kTokenRows; }
  static constexpr std::string_view RowsEnd() { return "session0"; }
  void Clear();
  // False: not a row that any version writes.
  bool LoadRow(std::string_view name, std::string_view value);
  void WriteRows(KeySpace& rows);

  SessionStats stats() const;
  std::uint64_t clock_us() const { return clock_us_; }
  std::vector<std::uint64_t> Due(std::uint64_t clock_us, std::size_t max) const;

  // The clock goes on to `stamp_us`, unless it is there.
  void AdvanceClock(std::uint64_t stamp_us);

  // Whether the command that `ref` names is to be executed. If not, `applied` says why, or has the
  // answer of then. If so, Keep() follows with the answer.
  // `share`: whether the session's user is limited to a share (session_usage.h).
  Result<bool> Admit(const wire::SessionRef& ref, Features features, Share share, KeySpace& rows,
                     Applied& applied);
  void Keep(const wire::SessionRef& ref, KeySpace& rows, const Applied& applied);
  // True if Admit() may have to read the row of a long result for this command.
  bool RepeatsLongResult(const wire::Command& command) const;

  // The price (allowance.h) of repeating the result of `seq`, and of removing those below
  // `acked_below`.
  std::uint64_t PriceOfResults(std::uint64_t id, std::uint64_t seq, std::uint64_t acked_below);
  // Reads what Close() would read, and changes nothing.
  static Status ReadAttachedKeys(std::uint64_t id, StepBudget step, const ReadableState& state);

  // Opens the session of an opening write whose token no session has. If it returns false,
  // `applied` has the reason.
  bool OpenWithToken(const wire::Command& command, Share share, KeySpace& rows, Applied& applied);
  // Ends a session that exists.
  Status Close(std::uint64_t id, StepBudget step, KeySpace& keys);

  // Or there is no such session.
  bool BelongsTo(std::uint64_t id, std::string_view user) const;
  // If it was opened before there were users, it is this one's from now on.
  void Claim(std::uint64_t id, std::string_view user);

  // Open, keep, close, end and revoke sessions. kCorrupt and others: of reading the key space.
  Status Execute(const wire::Command& command, Features features, Share share, StepBudget step,
                 KeySpace& keys, Applied& applied);
  // Ends the sessions of removed users. The leader's next EndSessions deletes their keys.
  void EndSessionsOf(const std::set<std::string_view>& users, Features features, KeySpace& rows);

  // Reads a session from its row, without its long results. Any thread.
  static Result<std::optional<Session>> ReadHead(const ReadableState& state, std::uint64_t id);
  // The name of the row that attaches a key.
  static std::string AttachedRow(std::uint64_t id, std::string_view key);
  // Deletes a row, and the key that it attached if that is still the session's: a put by others
  // writes the key's owner and reads nothing, so it leaves the row behind. The record has the last
  // word. Returns the size of the key and the value that it read.
  static Result<std::size_t> RemoveRow(std::string_view row, KeySpace& keys);

 private:
  using Table = std::unordered_map<std::uint64_t, Session>;

  Session* FindOpen(std::uint64_t id);
  void UpdateLedger(std::uint64_t id, const Session& session);
  // It has been heard of, and is written with the batch.
  void Touch(std::uint64_t id, Session& session);
  void Acknowledge(std::uint64_t id, Session& session, std::uint64_t below, KeySpace& rows);
  // Drops the session's first `count` answers.
  void DropAnswers(std::uint64_t id, Session& session, std::size_t count, KeySpace& rows);
  void DropReceivedResults(const wire::KeepSession& keep, Session& session, KeySpace& rows);
  bool MayCacheResponse(const wire::SessionRef& ref, const Session& session, Features features,
                        Share share) const;
  bool Open(std::uint64_t ttl_us, const std::string& user, Share share, Applied& applied);
  Status CloseByToken(std::string_view token, bool was_open, StepBudget step, KeySpace& keys,
                      Applied& applied);
  Status Revoke(const wire::RevokeSessions& revoke, Features features, StepBudget step,
                KeySpace& keys, Applied& applied);
  Status EndDue(const wire::EndSessions& due, Features features, StepBudget step, KeySpace& keys);
  // The session takes no more commands; its attached keys remain.
  void MarkEnded(std::uint64_t id, Session& session, KeySpace& rows);
  void Refuse(Applied& applied, Outcome outcome, std::uint64_t have = 0) const;
  // Goes on ending a session; takes what it does from `step`.
  Status End(std::uint64_t id, KeySpace& keys, StepBudget& step, AttachedKeyWindow& window);

  Table table_;
  std::uint64_t open_ = 0;
  std::uint64_t clock_us_ = 0;
  SessionUsage usage_;
  std::size_t long_result_bytes_ = 0;  // the part of usage_ that is not in memory
  std::unique_ptr<ResponseLedger> ledger_ = std::make_unique<ResponseLedger>();
  OpeningTokens tokens_;
  BrokenChains chains_;
  ChainBalances balances_;
  // Since the last WriteRows().
  std::vector<std::string> orphaned_rows_;  // found by LoadRow()
  std::vector<std::uint64_t> touched_;
  bool clock_moved_ = false;
};

}  // namespace quorate::storage
