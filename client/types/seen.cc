#include "client/types/seen.h"

#include <cstdint>

namespace quorate::internal {
namespace {

// A restored cluster starts above all earlier indexes, and beyond the first block
// (raft::kHistoryIndexes). Two clusters that were never restored have no order.
bool IsEarlierIncarnation(const Token& a, const Token& b) {
  constexpr std::uint64_t kBlock = std::uint64_t{1} << 27;
  return !SameHistory(a, b) && b.index >= kBlock && a.index < b.index;
}

}  // namespace

bool SameHistory(const Token& a, const Token& b) {
  const auto agree = [](std::uint64_t x, std::uint64_t y) { return x == 0 || y == 0 || x == y; };
  return agree(a.cluster_id, b.cluster_id) && agree(a.incarnation, b.incarnation);
}

Token Later(const Token& a, const Token& b) {
  const bool a_is_later = a.index > b.index || (a.index == b.index && a.term != 0);
  Token later = a_is_later ? a : b;
  const Token& other = a_is_later ? b : a;
  if (later.cluster_id == 0) later.cluster_id = other.cluster_id;
  if (later.incarnation == 0) later.incarnation = other.incarnation;
  return later;
}

Token Seen::Get() const {
  const std::lock_guard lock(mutex_);
  return token_;
}

Token Seen::Raise(const Token& token) {
  const std::lock_guard lock(mutex_);
  if (!SameHistory(token, token_)) {
    foreign_ = SameHistory(token, foreign_) ? Later(token, foreign_) : token;
  } else if (token.index >= token_.index) {
    if (token.index > token_.index) token_ = Later(token, token_);
    unconfirmed_ = false;
  }
  return token_;
}

void Seen::Include(const Token& token) {
  if (!token) return;
  const std::lock_guard lock(mutex_);
  if (!SameHistory(token, token_) || token.index > token_.index) unconfirmed_ = true;
  if (!SameHistory(token, token_)) left_ = {};
  if (!SameHistory(token, token_) && !SameHistory(token, foreign_)) foreign_ = {};
  token_ = SameHistory(token, token_) ? Later(token, token_) : token;
}

bool Seen::HasUnconfirmedToken() const {
  const std::lock_guard lock(mutex_);
  return unconfirmed_;
}

bool Seen::IsSuperseded(const Token& position) const {
  const std::lock_guard lock(mutex_);
  const bool was_left = !SameHistory(position, token_) && left_ && SameHistory(position, left_);
  return was_left || IsEarlierIncarnation(position, token_) ||
         IsEarlierIncarnation(position, foreign_);
}

// A write to the restored cluster may have been acknowledged after the read that found it.
bool Seen::Replace(const Token& old, const Token& restored) {
  const std::lock_guard lock(mutex_);
  if (!SameHistory(old, token_)) return false;
  left_ = token_;
  token_ = SameHistory(restored, foreign_) ? Later(restored, foreign_) : restored;
  return true;
}

void Seen::Forget() {
  const std::lock_guard lock(mutex_);
  token_ = foreign_ = left_ = {};
  unconfirmed_ = false;
}

}  // namespace quorate::internal
