#include "src/gateway/clients/client_pool.h"

#include "client/call/strand.h"

namespace quorate::gateway {
namespace {

// A client that is not used between two sweeps is evicted.
constexpr std::chrono::minutes kPoolSweepInterval{5};
constexpr std::chrono::minutes kGuessMemory{1};  // as long as a lockout at the nodes
constexpr std::size_t kMaxGuessRecords = 10'000;
// Further addresses also share the client, except after a wrong guess.
constexpr std::size_t kMaxAddressesPerUser = 4'096;
constexpr std::size_t kMaxVerifications = 512;
constexpr std::size_t kMaxVerificationsPerAddress = 128;
constexpr std::size_t kMaxVerificationsPerUser = 16;  // from one address

}  // namespace

ClientPool::ClientPool(boost::asio::io_context& loop, Options options, HttpLoad& load)
    : loop_(internal::DeclareSingleThreaded(loop)),
      options_(std::move(options)),
      load_(load),
      memory_(load.NewAccount()),
      temporary_memory_(load.NewAccount()),
      own_(std::make_shared<UserClient>(loop, options_, load, memory_,
                                        UserClient::Lifetime::kPooled)),
      sweep_timer_(loop) {}

std::shared_ptr<UserClient> ClientPool::Get(const SignIn& credentials, const Address& from) {
  if (credentials.user.empty()) return own_;
  if (credentials.secret.empty()) {
    const Entry* entry = FindOrAdd(credentials);
    if (entry != nullptr) return entry->user_client;
    return MakeClient(credentials, credentials.user, UserClient::Lifetime::kTemporary);
  }
  if (!HasRoomFor(credentials, from)) return nullptr;
  const auto found = by_user_.find(KeyOf(credentials));
  if (found == by_user_.end() || !Admit(found->second, credentials.user, from)) {
    return Verify(credentials, from);
  }
  found->second.used = true;
  return found->second.user_client;
}

bool ClientPool::IsVerified(const SignIn& credentials, const Address& from) const {
  if (credentials.secret.empty()) return true;
  const auto found = by_user_.find(KeyOf(credentials));
  return found != by_user_.end() && found->second.addresses.contains(from);
}

// A password that only other addresses have presented gets no exemption, which would confirm a
// guess without counting it.
bool ClientPool::HasRoomFor(const SignIn& credentials, const Address& from) const {
  if (verifying_.empty() || IsVerified(credentials, from)) return true;
  if (verifying_.contains({KeyOf(credentials), from})) return true;
  std::size_t of_address = 0;
  std::size_t of_user = 0;
  for (const auto& [attempt, client] : verifying_) {
    if (attempt.second != from) continue;
    ++of_address;
    if (std::get<0>(attempt.first) == credentials.user) ++of_user;
  }
  if (of_user > 0 && !temporary_memory_.HasRoom()) return false;
  // A flood can fill only half of the places, except with one attempt from each address.
  const std::size_t places = of_address == 0 ? kMaxVerifications : kMaxVerifications / 2;
  return verifying_.size() < places && of_address < kMaxVerificationsPerAddress &&
         of_user < kMaxVerificationsPerUser;
}

ClientPool::Key ClientPool::KeyOf(const SignIn& credentials) {
  return {credentials.user, credentials.secret, credentials.token_key};
}

// The label becomes part of the client's name in the nodes' logs and statistics.
std::shared_ptr<UserClient> ClientPool::MakeClient(const SignIn& credentials,
                                                   const std::string& label,
                                                   UserClient::Lifetime lifetime) {
  Options options = options_;
  options.sign_in = credentials;
  options.name.append(" ").append(label);
  const bool pooled = lifetime == UserClient::Lifetime::kPooled;
  return std::make_shared<UserClient>(loop_, options, load_, pooled ? memory_ : temporary_memory_,
                                      lifetime);
}

// Returns null if the pool is full. Evicting a client instead would make every request a miss as
// soon as one user too many takes turns.
ClientPool::Entry* ClientPool::FindOrAdd(const SignIn& credentials) {
  Key key = KeyOf(credentials);
  if (const auto found = by_user_.find(key); found != by_user_.end()) {
    found->second.used = true;
    return &found->second;
  }
  if (by_user_.size() >= load_.max_clients || !memory_.HasRoom()) return nullptr;
  ScheduleSweep();
  Entry& entry = by_user_[std::move(key)];
  // Nodes count failed passwords by client name. With a unique name, a client whose password has
  // been changed cannot lock out its successor.
  const std::string serial = credentials.secret.empty() ? "" : " #" + std::to_string(++added_);
  entry.user_client =
      MakeClient(credentials, credentials.user + serial, UserClient::Lifetime::kPooled);
  entry.user_client->on_denied = [weak = weak_from_this(), credentials] {
    if (const auto pool = weak.lock()) pool->EvictUnlessAuthenticated(credentials);
  };
  return &entry;
}

// Decides whether `from` may use a verified password without the nodes' check.
bool ClientPool::Admit(Entry& entry, const std::string& user, const Address& from) {
  if (entry.addresses.contains(from)) return true;
  const auto guesses = guesses_.find({user, from});
  if (guesses != guesses_.end() && Clock::now() - guesses->second.last < kGuessMemory) return false;
  if (entry.addresses.size() < kMaxAddressesPerUser) entry.addresses.insert(from);
  return true;
}

// The password counts as a guess from the start, so that concurrent guesses gain nothing. Every
// authenticated client may read its own permissions, so that call verifies the password.
std::shared_ptr<UserClient> ClientPool::Verify(const SignIn& credentials, const Address& from) {
  const auto [attempt, is_new] = verifying_.try_emplace({KeyOf(credentials), from});
  if (!is_new) return attempt->second;
  if (guesses_.size() >= kMaxGuessRecords) guesses_.clear();
  Guesses& guesses = guesses_[{credentials.user, from}];
  guesses = {.count = guesses.count + 1, .last = Clock::now()};
  ScheduleSweep();
  attempt->second = MakeClient(credentials, from.to_string(), UserClient::Lifetime::kTemporary);
  attempt->second->client.AsyncReadAccess(
      [weak = weak_from_this(), credentials, from, entry = attempt](const Result<Access>& access) {
        const auto self = weak.lock();
        if (self == nullptr) return;
        if (access) self->OnVerified(credentials, from, *entry->second);
        self->verifying_.erase(entry);
      });
  return attempt->second;
}

void ClientPool::OnVerified(const SignIn& credentials, const Address& from, UserClient& temporary) {
  const auto guesses = guesses_.find({credentials.user, from});
  if (guesses != guesses_.end() && --guesses->second.count == 0) guesses_.erase(guesses);
  Entry* entry = FindOrAdd(credentials);
  if (entry == nullptr) return;
  if (entry->addresses.size() < kMaxAddressesPerUser) entry->addresses.insert(from);
  temporary.HandOverTo(entry->user_client);
}

void ClientPool::EvictUnlessAuthenticated(const SignIn& credentials) {
  const auto found = by_user_.find(KeyOf(credentials));
  if (found == by_user_.end() || credentials.secret.empty()) return;
  const std::shared_ptr<UserClient> user_client = found->second.user_client;
  user_client->client.AsyncReadAccess(
      [pool = weak_from_this(), credentials,
       checked = std::weak_ptr(user_client)](const Result<Access>& access) {
        const auto self = pool.lock();
        if (self == nullptr || access || access.error().code != ErrorCode::kDenied) return;
        self->Evict(credentials, checked.lock().get());
      });
}

void ClientPool::Evict(const SignIn& credentials, const UserClient* client) {
  const auto entry = by_user_.find(KeyOf(credentials));
  if (entry != by_user_.end() && entry->second.user_client.get() == client) by_user_.erase(entry);
}

// Requests in progress keep an evicted client alive until they finish.
void ClientPool::ScheduleSweep() {
  if (std::exchange(sweep_scheduled_, true)) return;
  sweep_timer_.expires_after(kPoolSweepInterval);
  sweep_timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& error) {
    const auto self = weak.lock();
    if (error || self == nullptr) return;
    std::erase_if(self->by_user_, [](const auto& entry) { return !entry.second.used; });
    for (auto& [key, entry] : self->by_user_) entry.used = false;
    std::erase_if(self->guesses_, [now = Clock::now()](const auto& guesses) {
      return now - guesses.second.last >= kGuessMemory;
    });
    self->sweep_scheduled_ = false;
    self->ScheduleSweep();
  });
}

std::shared_ptr<ReadConfirmer> ClientPool::NewReadConfirmer() {
  const std::shared_ptr<UserClient> member = Get({}, {});
  return std::make_shared<ReadConfirmer>(
      member->loop(), std::shared_ptr<Client>(member, &member->client),
      options_.endpoints.empty() ? "" : options_.endpoints.front());
}

}  // namespace quorate::gateway
