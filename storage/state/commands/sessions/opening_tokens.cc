#include "storage/state/commands/sessions/opening_tokens.h"

#include "storage/state/ordered_number.h"

namespace quorate::storage {
namespace {

constexpr std::string_view kCancelledTokenRows = "session/cancelled/";

std::string TokenRowName(std::string_view prefix, std::uint64_t number) {
  std::string name(prefix);
  AppendOrdered(name, number);
  return name;
}

}  // namespace

bool OpeningTokens::LoadRow(std::string_view name, std::string_view token) {
  const bool cancelled = name.starts_with(kCancelledTokenRows);
  if (!cancelled && !name.starts_with(kTokenRows)) return false;
  name.remove_prefix(cancelled ? kCancelledTokenRows.size() : kTokenRows.size());
  const auto number = ConsumeOrdered(name);
  if (!number || !name.empty()) return false;
  (cancelled ? cancelled_by_index_ : by_session_).emplace(*number, token);
  return cancelled ? cancelled_.emplace(token).second : sessions_.emplace(token, *number).second;
}

std::uint64_t OpeningTokens::SessionOf(std::string_view token) const {
  const auto found = sessions_.find(token);
  return found == sessions_.end() ? 0 : found->second;
}

void OpeningTokens::Add(std::uint64_t session, std::string_view token, KeySpace& rows) {
  by_session_.emplace(session, token);
  sessions_.emplace(token, session);
  rows.PutRow(TokenRowName(kTokenRows, session), token);
}

void OpeningTokens::Remove(std::uint64_t session, KeySpace& rows) {
  const auto found = by_session_.find(session);
  if (found == by_session_.end()) return;
  sessions_.erase(found->second);
  by_session_.erase(found);
  rows.DeleteRow(TokenRowName(kTokenRows, session));
}

void OpeningTokens::Cancel(std::string_view token, std::uint64_t index, KeySpace& rows) {
  if (!cancelled_.emplace(token).second) return;
  cancelled_by_index_.emplace(index, token);
  rows.PutRow(TokenRowName(kCancelledTokenRows, index), token);
  if (cancelled_.size() <= kMaxCancelledTokens) return;
  const auto oldest = cancelled_by_index_.begin();
  rows.DeleteRow(TokenRowName(kCancelledTokenRows, oldest->first));
  cancelled_.erase(oldest->second);
  cancelled_by_index_.erase(oldest);
}

}  // namespace quorate::storage
