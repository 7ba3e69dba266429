// Counts the sessions and cached response bytes of each user, and decides whether a user may have
// more.
//
// A limited user may hold at most four times what is still free, and the last hundredth of each
// limit is reserved for administrators. One user alone can therefore hold 7,920 of the 10,000
// sessions, and leaves a fifth of whatever it finds to the others. These rules decide what commands
// do, so they change only with a feature version.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace quorate::storage {

// Cached for all sessions together.
inline constexpr std::size_t kMaxTotalResponseBytes = 256 << 20;
// Beyond that limit, for the oldest open write of each session.
inline constexpr std::size_t kResponseReserveBytes = 64 << 20;

// Whether the per-user rule above applies to a user.
enum class Share : std::uint8_t { kUnlimited, kLimited };

// Not thread-safe: only the applier thread uses it.
class SessionUsage {
  struct Amounts {
    std::size_t sessions = 0;
    std::size_t response_bytes = 0;
  };
  using ByUser = std::map<std::string, Amounts, std::less<>>;

 public:
  // Valid until the user's last session is removed; it survives a move of the SessionUsage.
  using Account = ByUser::iterator;

  SessionUsage() = default;
  SessionUsage(SessionUsage&&) = default;
  SessionUsage& operator=(SessionUsage&&) = default;

  Account AddSession(std::string_view user, std::size_t response_bytes);
  void RemoveSession(Account account, std::size_t response_bytes);
  void AddResponseBytes(Account account, std::size_t bytes);
  void RemoveResponseBytes(Account account, std::size_t bytes);

  std::size_t response_bytes() const { return total_.response_bytes; }
  std::size_t SessionsOf(std::string_view user) const;
  bool MayOpenSession(std::string_view limited_user) const;
  bool MayCacheResponse(Account account, Share share) const;
  // For the oldest open write of a session, whose later writes hold `session_bytes`.
  bool MayCacheOldestResponse(Account account, Share share, std::size_t session_bytes) const;
  // Whether a session may exceed its own limit in bytes.
  bool MayBorrow(std::size_t session_bytes) const;

 private:
  ByUser by_user_;
  Amounts total_;
};

}  // namespace quorate::storage
