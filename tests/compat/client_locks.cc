// Checks the promises of release 0.3.0 about lock waits, elections and Update.
#include <boost/asio/use_future.hpp>
#include <optional>

#include "tests/compat/client_api.h"

namespace {

using boost::asio::use_future;

void CheckWaiting(Client& client) {
  const auto lock = client.AcquireLock("compat/wait", LockOptions().Holder("me").Node(0));
  if (!SUCCEEDS("AcquireLock", lock)) return;
  LockHolder seen;
  const auto on_wait = [&](const LockHolder& holder) { seen = holder; };
  const Error error =
      FAILS("a wait that ends", client.AcquireLock("compat/wait", {.wait = 1s, .on_wait = on_wait}),
            ErrorCode::kCompareFailed);
  CHECK("on_wait", seen.found && seen.value == "me" && seen.fencing_token == lock->fencing_token());
  CHECK("the error names the holder", error.have == lock->fencing_token());
}

// Since release 0.19.0.
void CheckNoLock(Client& client) {
  const Lock none;
  CHECK("a Lock without a lock", !none && none.lost() && !none.session() && !Session{}.lost());
  FAILS("a write without the lock", client.Put("compat/fenced", "", {.session = none.session()}),
        ErrorCode::kSessionExpired);
}

void CheckElection(Client& client) {
  const Election election(client, "compat/election");
  const auto leader = election.Campaign("a", ElectionOptions().Wait(kWaitForever).Ttl(10s));
  if (!SUCCEEDS("Campaign", leader)) return;
  CHECK("ElectedLeader", *leader && !leader->lost() && leader->session());
  SUCCEEDS("Proclaim", election.Proclaim(*leader, "b"));
  const LeaderInfo expected{.found = true, .value = "b", .fencing_token = leader->fencing_token()};
  const auto stop = [](const LeaderInfo& /*leader*/) { return false; };
  CHECK("Leader", election.Leader() == expected);
  CHECK("Observe", election.Observe(stop) == expected);
  CHECK("AsyncLeader", client.AsyncLeader(election.name(), use_future).get() == expected);
  CHECK("AsyncObserve", client.AsyncObserve(election.name(), stop, use_future).get() == expected);
  SUCCEEDS("Resign", election.Resign(*leader));
  const auto next = client.AsyncCampaign(election.name(), "c", use_future).get();
  if (!SUCCEEDS("AsyncCampaign", next)) return;
  SUCCEEDS("AsyncProclaim", client.AsyncProclaim(*next, "d", use_future).get());
  SUCCEEDS("AsyncResign", client.AsyncResign(*next, use_future).get());
}

void CheckUpdate(Client& client) {
  const auto append = [](const std::optional<std::string>& old) { return old.value_or("") + "x"; };
  const auto first = client.Update("compat/update", append, UpdateOptions().Timeout(10s).Ttl(1h));
  CHECK("Update", first && first->changed && first->found && first->attempts == 1);
  const auto second = client.AsyncUpdate("compat/update", append, use_future).get();
  CHECK("AsyncUpdate", second && second->value == "xx" && second->revision > 0 && second->token);
  const auto kept = client.Update("compat/update", [](const auto&) { return std::nullopt; });
  CHECK("an aborted Update", kept && !kept->changed && kept->value == "xx");
  const auto gone = client.Update("compat/update", [](const auto&) { return NewValue::Delete(); });
  CHECK("an Update that deletes", gone && gone->changed && !gone->found);
}

}  // namespace

void CheckLocks(Client& client) {
  CheckWaiting(client);
  CheckNoLock(client);
  CheckElection(client);
  CheckUpdate(client);
}
