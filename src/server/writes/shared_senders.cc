#include "src/server/writes/shared_senders.h"

namespace quorate::server {

std::shared_ptr<const SharedSenders::Sender> SharedSenders::OfSession(std::uint64_t id,
                                                                      const Sender& own,
                                                                      bool is_first) {
  Sweep();
  std::weak_ptr<const Sender>& known = by_user_and_session_[{own.user, id}];
  std::shared_ptr<const Sender> sender = known.lock();
  if (sender == nullptr) sender = OfConnection(own);
  if (sender == nullptr) sender = std::make_shared<const Sender>(own);
  known = sender;
  if (is_first && *sender != own) adopted_[own] = sender;
  return sender;
}

std::shared_ptr<const SharedSenders::Sender> SharedSenders::OfConnection(const Sender& own) const {
  const auto found = adopted_.find(own);
  return found == adopted_.end() ? nullptr : found->second.lock();
}

void SharedSenders::Sweep() {
  const auto size = [this] { return by_user_and_session_.size() + adopted_.size(); };
  if (size() <= sweep_at_) return;
  const auto is_unused = [](const auto& entry) { return entry.second.expired(); };
  std::erase_if(by_user_and_session_, is_unused);
  std::erase_if(adopted_, is_unused);
  sweep_at_ = 2 * size() + 1;
}

}  // namespace quorate::server
