#include "src/http_api/cluster.h"

#include <algorithm>
#include <iterator>

#include "client/session.h"

namespace quorate::http_api {

const Session& Cluster::session() {
  if (session_.lost()) session_ = {};
  // A session takes only so many writes beyond the oldest one without an answer: a new one when
  // half of them are used, or one that hangs would hold up all others.
  constexpr std::size_t kHalf = internal::kMaxPendingWrites / 2;
  if (opening_ || (session_ && StateOf(session_)->open.size() < kHalf)) return session_;
  opening_ = true;
  // Nothing is attached to it: it may outlive a node that dies.
  client.AsyncOpenSession({.ttl = std::chrono::minutes(10)},
                          [weak = weak_from_this()](const Result<Session>& opened) {
                            const auto self = weak.lock();
                            if (self == nullptr) return;
                            self->opening_ = false;
                            if (opened) self->session_ = *opened;
                          });
  return session_;
}

std::shared_ptr<Cluster> Clusters::For(const SignIn& who, const boost::asio::ip::address& from) {
  constexpr std::size_t kMost = 256;
  Kept& kept = by_user_[KeyOf(who, from)];
  kept.used = ++calls_;
  if (kept.cluster == nullptr) {
    Options options = options_;
    options.sign_in = who;
    if (!from.is_unspecified()) options.name.append(" ").append(from.to_string());
    kept.cluster = std::make_shared<Cluster>(loop_, options);
  }
  std::shared_ptr<Cluster> cluster = kept.cluster;
  if (by_user_.size() > kMost) ForgetOne();
  return cluster;
}

// What it is used for goes on, and keeps it until then.
void Clusters::ForgetOne() {
  const auto longest_idle = std::min_element(
      std::next(by_user_.begin()), by_user_.end(),
      [](const auto& one, const auto& other) { return one.second.used < other.second.used; });
  by_user_.erase(longest_idle);
}

}  // namespace quorate::http_api
