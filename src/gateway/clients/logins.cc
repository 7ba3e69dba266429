#include "src/gateway/clients/logins.h"

#include "base/assert.h"

namespace quorate::gateway {
namespace {

constexpr std::chrono::minutes kGuessMemory{1};  // as long as a lockout at the nodes
constexpr std::size_t kMaxGuessRecords = 10'000;
constexpr std::size_t kMaxVerifications = 512;
constexpr std::size_t kMaxVerificationsPerAddress = 128;
constexpr std::size_t kMaxVerificationsPerUser = 16;  // from one address

const std::string& UserOf(const Logins::Key& key) {
  return std::get<0>(key);
}

}  // namespace

bool Logins::IsVerified(const Key& key, const Address& from) const {
  const MutexLock lock(mutex_);
  const auto found = verified_.find(key);
  return found != verified_.end() && found->second.contains(from);
}

// A password that only other addresses have presented gets no exemption, which would confirm a
// guess without counting it.
bool Logins::HasRoomFor(const Key& key, const Address& from, bool has_memory) const {
  if (IsVerified(key, from)) return true;
  const MutexLock lock(mutex_);
  if (checks_.contains({key, from})) return true;
  std::size_t of_address = 0;
  std::size_t of_user = 0;
  for (const auto& [attempt, threads] : checks_) {
    if (attempt.second != from) continue;
    ++of_address;
    if (UserOf(attempt.first) == UserOf(key)) ++of_user;
  }
  if (of_user > 0 && !has_memory) return false;
  // A flood can fill only half of the places, except with one attempt from each address.
  const std::size_t places = of_address == 0 ? kMaxVerifications : kMaxVerifications / 2;
  return checks_.size() < places && of_address < kMaxVerificationsPerAddress &&
         of_user < kMaxVerificationsPerUser;
}

bool Logins::Admit(const Key& key, const Address& from, Clock::time_point now) {
  const MutexLock lock(mutex_);
  const auto found = verified_.find(key);
  if (found == verified_.end()) return false;
  if (found->second.contains(from)) return true;
  const auto guesses = guesses_.find({UserOf(key), from});
  if (guesses != guesses_.end() && now - guesses->second.last < kGuessMemory) return false;
  if (found->second.size() < kMaxAddressesPerUser) found->second.insert(from);
  return true;
}

void Logins::BeginCheck(const Key& key, const Address& from, Clock::time_point now) {
  const MutexLock lock(mutex_);
  ++checks_[{key, from}];
  if (guesses_.size() >= kMaxGuessRecords) guesses_.clear();
  Guesses& guesses = guesses_[{UserOf(key), from}];
  guesses = {.count = guesses.count + 1, .last = now};
}

void Logins::EndCheck(const Key& key, const Address& from, bool accepted) {
  const MutexLock lock(mutex_);
  const auto check = checks_.find({key, from});
  QUORATE_ASSERT(check != checks_.end(), "a check of a password ends once");
  if (--check->second == 0) checks_.erase(check);
  const auto guesses = guesses_.find({UserOf(key), from});
  if (accepted && guesses != guesses_.end() && --guesses->second.count == 0)
    guesses_.erase(guesses);
}

void Logins::AddClient(const Key& key) {
  const MutexLock lock(mutex_);
  ++clients_[key];
}

void Logins::RemoveClient(const Key& key) {
  const MutexLock lock(mutex_);
  const auto clients = clients_.find(key);
  QUORATE_ASSERT(clients != clients_.end(), "a pooled client is removed once");
  if (--clients->second > 0) return;
  clients_.erase(clients);
  verified_.erase(key);
}

void Logins::Remember(const Key& key, const Address& from) {
  const MutexLock lock(mutex_);
  std::set<Address>& addresses = verified_[key];
  if (addresses.size() < kMaxAddressesPerUser) addresses.insert(from);
}

void Logins::Forget(const Key& key) {
  const MutexLock lock(mutex_);
  verified_.erase(key);
}

void Logins::ForgetOldGuesses(Clock::time_point now) {
  const MutexLock lock(mutex_);
  std::erase_if(guesses_,
                [now](const auto& guesses) { return now - guesses.second.last >= kGuessMemory; });
}

}  // namespace quorate::gateway
