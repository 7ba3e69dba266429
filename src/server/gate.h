// Who may do what at this node, and how much of it: by the users and roles that the log has
// (storage/state/access.h). Until there are any, everybody may do everything.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/proto/wire.pb.h"
#include "src/server/fair_share.h"
#include "src/server/quotas.h"
#include "src/server/request.h"
#include "storage/state/access.h"

namespace quorate::server {

class Replica;

// For the loop's thread. `replica` must outlive it.
class Gate {
 public:
  explicit Gate(const Replica& replica) : replica_(replica) {}

  // Null: none that counts.
  std::shared_ptr<const storage::Access> access() const;

  // Why it gets nothing, whichever keys it names; nothing: those are still to be judged.
  std::optional<wire::Error> Objection(const Request& request);
  // Of one that was let in, and has to wait.
  FairShare::Place Queue(const Request& request);
  // Who has just connected, and counts until it leaves.
  std::optional<wire::Error> Admit(Client& client);
  void Leave(Client& client) { quotas_.Leave(client); }
  // Whether it may hold one more.
  std::optional<wire::Error> TakeWatch(Client& client);

  // What it has signed in with was changed or taken away since.
  static bool HasOldSecret(const Client& client, const storage::Access& access);
  static wire::Error Denied(const Request& request);
  // What was changed since it was asked last, for the log.
  std::vector<storage::Access::Change> TakeNews();

 private:
  const Replica& replica_;
  Quotas quotas_;
  FairShare shares_;
  raft::Index told_ = 0;  // of the last change that TakeNews() has named
};

}  // namespace quorate::server
