// Deterministic execution of log entries against a KeySpace. Reading order of this folder:
//
//   execute.h                     this file: dispatch, exactly-once execution, range deletes
//   features.h                    the feature version, which decides what a command does
//   execute_value.h               put, delete, compare-and-set, increment, append and touch
//   execute_transaction.h         transactions
//   execute_range_transaction.h   range transactions, built from the parts in ../ranges/
//   ../ranges/result_size.h       the limit that a command sets on its own result
//   deferral.h                    runs the steps of a command within its allowance
//   visit_pricer.h                the lower prices of reads that lead to no write
//   read_keys.h                   the keys that a command reads, to load them in advance
//   step_budget.h                 the limits of commands that delete keys in steps
//   ttl_expiry.h                  expiry of keys that have a time to live
//   upkeep_reads.h                what the leader's own commands read, to try it in advance
//   sessions.h                    sessions and the cluster clock
//   opening_tokens.h              the tokens of writes that open their session
//   session_responses.h           the cached responses of one session
//   session_usage.h               per-user limits on sessions
//   response_ledger.h             who holds cached responses, for the leader
//   idempotency.h                 the stored results of writes with an idempotency key
//   leases.h                      grant, keep-alive, revocation and expiry of leases
//   lease_rows.h                  the rows that store leases
//   lease_rights.h                who may use a lease, as far as its owner decides that
//   lease_access.h                who may use a lease, as far as its keys decide that
//   lease_page.h                  lists leases and their keys
//   ../access/access_control.h    users, roles and permissions
//   ../backup_row.h               the record of the last backup
//   ../scratch_map.h              a map for the short-lived data of one command
#pragma once

#include "client/proto/wire.pb.h"
#include "raft/entry.h"
#include "storage/state/access/access_control.h"
#include "storage/state/commands/features.h"
#include "storage/state/commands/leases/leases.h"
#include "storage/state/commands/ttl_expiry.h"
#include "storage/state/global/global_state.h"
#include "storage/state/history/history.h"
#include "storage/state/key_space.h"
#include "storage/state/commands/sessions.h"

namespace quorate::storage {

// The state besides the keys.
struct Beside {
  Sessions& sessions;
  TtlExpiry& deadlines;
  AccessStore& access;
  History& history;
  Leases& leases;
  GlobalState& global;
  Features& features;  // Execute() updates it at a configuration entry
  const WorkLimits& limits = kWorkLimits;
};

// Parses the entry's command into `scratch`, whose memory is reused. Returns null if the entry is
// not a command or is malformed.
const wire::Command* ParseEntry(const raft::Entry& entry, wire::Command& scratch);

// `command` is the result of ParseEntry(). The outcome depends only on the entry and the state, so
// that all nodes agree. The caller runs sessions.WriteRows(keys) after the last entry of a batch.
// Only a read can fail. The command's changes must then be discarded, and the sessions reloaded.
Result<Applied> Execute(const raft::Entry& entry, const wire::Command* command, KeySpace& keys,
                        const Beside& beside);

}  // namespace quorate::storage
