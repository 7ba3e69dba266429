// Keeps writes in order when an ordered session moves to another connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "src/server/scheduler/write_scheduler.h"

namespace quorate::server {

// The scheduler orders only the writes of one sender. A session therefore keeps its first sender
// while it has unanswered writes, and its new connection uses that sender for its other writes too.
// Each write must hold its result until it is answered. For the event loop's thread.
class SharedSenders {
 public:
  using Sender = WriteScheduler::Sender;

  // `own` is the sender that the write would have otherwise. A connection changes its sender only
  // if `is_first` says that it has no other scheduled write, which later ones could overtake.
  std::shared_ptr<const Sender> OfSession(std::uint64_t id, const Sender& own, bool is_first);
  // For a write outside an ordered session. Returns null if it keeps its own sender.
  std::shared_ptr<const Sender> OfConnection(const Sender& own) const;

 private:
  void Sweep();

  std::map<std::pair<std::string, std::uint64_t>, std::weak_ptr<const Sender>> by_user_and_session_;
  std::map<Sender, std::weak_ptr<const Sender>> adopted_;  // by the sender that they replace
  std::size_t sweep_at_ = 0;                               // a total size of those maps
};

}  // namespace quorate::server
