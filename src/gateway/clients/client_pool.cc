#include "src/gateway/clients/client_pool.h"

#include <chrono>
#include <string_view>

#include "client/call/strand.h"

namespace quorate::gateway {
namespace {

// A client that is not used between two sweeps is evicted.
constexpr std::chrono::minutes kPoolSweepInterval{5};

// The accounts of a port's threads have the same user, whose total is then that of the port. No
// real user can have such a name.
std::shared_ptr<memory::Account> NewPortAccount(const HttpLoad& load, std::string_view purpose) {
  auto account = load.NewAccount();
  account->SetUser(std::string(memory::kUnknownUser)
                       .append(load.port == memory::Port::kEtcd ? " etcd " : " http ")
                       .append(purpose));
  return account;
}

}  // namespace

ClientPool::ClientPool(boost::asio::io_context& loop, MemberOptions options, HttpLoad& load)
    : loop_(internal::DeclareSingleThreaded(loop)),
      options_(std::move(options)),
      load_(load),
      logins_(load.shared->Get<Logins>()),
      totals_(load.shared->Get<Totals>()),
      memory_(NewPortAccount(load, "clients")),
      temporary_memory_(NewPortAccount(load, "temporary clients")),
      own_(std::make_shared<UserClient>(loop, options_, load, memory_,
                                        UserClient::Lifetime::kPooled)),
      sweep_timer_(loop) {}

std::shared_ptr<UserClient> ClientPool::Get(const Credentials& credentials, const Address& from) {
  if (credentials.user.empty()) return own_;
  if (!credentials.secret.empty()) return GetWithPassword(credentials, from);
  const Entry* entry = FindOrAdd(credentials);
  if (entry != nullptr) return entry->user_client;
  return MakeClient(credentials, credentials.user, UserClient::Lifetime::kTemporary);
}

std::shared_ptr<UserClient> ClientPool::GetWithPassword(const Credentials& credentials,
                                                        const Address& from) {
  const Key key = Logins::KeyOf(credentials);
  const auto found = by_user_.find(key);
  if (found != by_user_.end() && found->second.addresses.contains(from)) {
    found->second.used = true;
    return found->second.user_client;
  }
  if (!logins_->HasRoomFor(key, from, temporary_memory_.HasRoom())) return nullptr;
  Entry* entry = logins_->Admit(key, from, Logins::Clock::now()) ? FindOrAdd(credentials) : nullptr;
  if (entry == nullptr) return Verify(credentials, from);
  if (entry->addresses.size() < Logins::kMaxAddressesPerUser) entry->addresses.insert(from);
  return entry->user_client;
}

bool ClientPool::IsVerified(const Credentials& credentials, const Address& from) const {
  if (credentials.secret.empty()) return true;
  const Key key = Logins::KeyOf(credentials);
  const auto found = by_user_.find(key);
  return (found != by_user_.end() && found->second.addresses.contains(from)) ||
         logins_->IsVerified(key, from);
}

// The label becomes part of the client's name in the nodes' logs and statistics.
std::shared_ptr<UserClient> ClientPool::MakeClient(const Credentials& credentials,
                                                   const std::string& label,
                                                   UserClient::Lifetime lifetime) {
  MemberOptions member = options_;
  member.token_key = credentials.token_key;
  member.sign_in = {.user = credentials.user, .secret = credentials.secret};
  member.name.append(" ").append(label);
  const bool pooled = lifetime == UserClient::Lifetime::kPooled;
  return std::make_shared<UserClient>(loop_, member, load_, pooled ? memory_ : temporary_memory_,
                                      lifetime);
}

// Returns null if the pool is full. Evicting a client instead would make every request a miss as
// soon as one user too many takes turns.
ClientPool::Entry* ClientPool::FindOrAdd(const Credentials& credentials) {
  Key key = Logins::KeyOf(credentials);
  if (const auto found = by_user_.find(key); found != by_user_.end()) {
    found->second.used = true;
    return &found->second;
  }
  if (totals_->entries >= load_.max_clients || !memory_.HasRoom()) return nullptr;
  ScheduleSweep();
  logins_->AddClient(key);
  Entry& entry = by_user_[std::move(key)];
  ++totals_->entries;
  // Nodes count failed passwords by client name. With a unique name, a client whose password has
  // been changed cannot lock out its successor.
  const std::string serial =
      credentials.secret.empty() ? "" : " #" + std::to_string(++totals_->serial);
  entry.user_client =
      MakeClient(credentials, credentials.user + serial, UserClient::Lifetime::kPooled);
  entry.user_client->on_denied = [weak = weak_from_this(),
                                  credentials](const std::optional<Address>& from) {
    if (const auto pool = weak.lock()) pool->EvictUnlessAuthenticated(credentials, from);
  };
  return &entry;
}

void ClientPool::Remove(const Key& key) {
  logins_->RemoveClient(key);
  --totals_->entries;
  by_user_.erase(by_user_.find(key));
}

// Every authenticated client may read its own permissions, so that call verifies the password.
std::shared_ptr<UserClient> ClientPool::Verify(const Credentials& credentials,
                                               const Address& from) {
  const auto [attempt, is_new] = verifying_.try_emplace({Logins::KeyOf(credentials), from});
  if (!is_new) return attempt->second;
  logins_->BeginCheck(attempt->first.first, from, Logins::Clock::now());
  ScheduleSweep();
  attempt->second = MakeClient(credentials, from.to_string(), UserClient::Lifetime::kTemporary);
  attempt->second->accepted_user = std::make_shared<std::string>();
  attempt->second->client.AsyncReadAccess(
      [weak = weak_from_this(), credentials, from, entry = attempt](const Result<Access>& access) {
        const auto self = weak.lock();
        if (self == nullptr) return;
        if (access) {
          self->OnVerified(credentials, from, *entry->second);
        } else if (access.error().code == ErrorCode::kDenied) {
          self->LogFailedLogin(from, access.error().detail);
        }
        self->logins_->EndCheck(entry->first.first, from, access.has_value());
        self->verifying_.erase(entry);
      });
  return attempt->second;
}

void ClientPool::OnVerified(const Credentials& credentials, const Address& from,
                            UserClient& temporary) {
  *temporary.accepted_user = credentials.user;
  Entry* entry = FindOrAdd(credentials);
  if (entry == nullptr) return;
  logins_->Remember(Logins::KeyOf(credentials), from);
  temporary.HandOverTo(entry->user_client);
}

void ClientPool::EvictUnlessAuthenticated(const Credentials& credentials,
                                          const std::optional<Address>& from) {
  const auto found = by_user_.find(Logins::KeyOf(credentials));
  if (found == by_user_.end() || credentials.secret.empty()) return;
  const std::shared_ptr<UserClient> user_client = found->second.user_client;
  user_client->client.AsyncReadAccess(
      [pool = weak_from_this(), credentials, from,
       checked = std::weak_ptr(user_client)](const Result<Access>& access) {
        const auto self = pool.lock();
        if (self == nullptr || access || access.error().code != ErrorCode::kDenied) return;
        self->Evict(credentials, checked.lock().get());
        if (from) self->LogFailedLogin(*from, access.error().detail);
      });
}

void ClientPool::LogFailedLogin(const Address& from, std::string_view reason) const {
  if (load_.log_failed_login) load_.log_failed_login(from, reason);
}

void ClientPool::Evict(const Credentials& credentials, const UserClient* client) {
  const auto entry = by_user_.find(Logins::KeyOf(credentials));
  if (entry == by_user_.end() || entry->second.user_client.get() != client) return;
  logins_->Forget(entry->first);
  Remove(entry->first);
}

// Requests in progress keep an evicted client alive until they finish.
void ClientPool::ScheduleSweep() {
  if (std::exchange(sweep_scheduled_, true)) return;
  sweep_timer_.expires_after(kPoolSweepInterval);
  sweep_timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& error) {
    const auto self = weak.lock();
    if (error || self == nullptr) return;
    self->Sweep();
    self->sweep_scheduled_ = false;
    self->ScheduleSweep();
  });
}

void ClientPool::Sweep() {
  for (auto next = by_user_.begin(); next != by_user_.end();) {
    auto& [key, entry] = *next++;
    if (!std::exchange(entry.used, false)) Remove(key);
  }
  logins_->ForgetOldGuesses(Logins::Clock::now());
}

std::shared_ptr<ReadConfirmer> ClientPool::NewReadConfirmer() {
  const std::shared_ptr<UserClient> member = Get({}, {});
  return std::make_shared<ReadConfirmer>(
      member->loop(), std::shared_ptr<Client>(member, &member->client),
      options_.endpoints.empty() ? "" : options_.endpoints.front());
}

}  // namespace quorate::gateway
