// Keeps races from making weak reads go back in time, in a client without session guarantees.
//
// Such a client relies on its node, whose state only advances. A race displaces reads to another
// node, which may be behind that one, and later returns them to a node that may still lag.
#pragma once

#include <memory>

#include "client/call/call.h"
#include "client/call/strand.h"
#include "client/types/level.h"
#include "quorate/options.h"

namespace quorate::internal {

// A displaced read must see all that earlier weak reads saw, and its result is the floor for the
// reads after the return. Other reads get no token, so a client that never races is unaffected.
// Used only on the client's loop.
class ReadFloor {
 public:
  // The many clients of a node's HTTP port share one floor, because they serve one address.
  static std::shared_ptr<ReadFloor> For(const Strand& strand, const Options& options);

  static bool Concerns(const Call& call) {
    const Level& level = call.read.level;
    return call.route.may_race && !call.read.must_cover_seen && !level.as_of && !level.local &&
           !AlwaysNeedsQuorum(level);
  }

  // Raises the token of an attempt that is about to be sent.
  void Apply(ReadProgress& read) const;
  void OnRead(const ReadProgress& read, const Token& position);
  // After a restore or a rollback, the cluster no longer has the floor's state. Returns true if
  // that may have caused the refusal, and the read must be repeated without the floor.
  bool Withdraw(ReadProgress& read, const Error& refusal);

 private:
  Token newest_;  // that a weak read has returned
  Token floor_;   // empty once a read that was not displaced has reached it
};

}  // namespace quorate::internal
