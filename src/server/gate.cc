#include "src/server/gate.h"

#include <spdlog/fmt/fmt.h>

#include "src/node/replica.h"
#include "src/server/errors.h"

namespace quorate::server {
namespace {

using storage::Access;

// What everybody may know who gets in at all: who it is, and who the nodes are and how.
bool IsForAll(const Request& request) {
  return request.type == wire::FrameType::kAccess || request.type == wire::FrameType::kStatus ||
         (request.type == wire::FrameType::kMembers && !request.changes);
}

// What shows or changes more than keys.
bool IsForAdministrators(const Request& request) {
  switch (request.type) {
    case wire::FrameType::kSnapshot:
    case wire::FrameType::kSnapshotRead:
    case wire::FrameType::kObserve:
    case wire::FrameType::kLead:
      return true;
    case wire::FrameType::kMembers:
      return request.changes;
    default:
      return false;
  }
}

// What waits only for its turn. A watch waits for changes, and others for members or a snapshot. A
// session's keep-alive is never held back: its locks would go.
bool Queues(const Request& request) {
  if (request.operation->kind == Operation::Kind::kSession) return false;
  return request.type == wire::FrameType::kWrite || request.type == wire::FrameType::kGet ||
         request.type == wire::FrameType::kMultiGet || request.type == wire::FrameType::kScan;
}

const wire::User* Find(const Access& access, const std::string& user) {
  const auto found = access.users.find(user);
  return found == access.users.end() ? nullptr : &found->second;
}

}  // namespace

std::shared_ptr<const Access> Gate::access() const {
  auto access = replica_.state().access();
  return access != nullptr && access->enforced ? access : nullptr;
}

std::optional<wire::Error> Gate::Objection(const Request& request) {
  const auto now = access();
  if (now == nullptr) return std::nullopt;
  if (HasOldSecret(*request.client, *now)) return Denied(request);
  if (IsForAll(request)) return std::nullopt;
  const std::string& user = request.client->user;
  if (!now->Knows(user)) return Denied(request);
  if (IsForAdministrators(request) && !now->Administers(user)) return Denied(request);
  const wire::User* record = Find(*now, user);
  if (record == nullptr) return std::nullopt;  // a member
  if (Queues(request)) {
    if (auto over = shares_.Ask(user, request.received)) return over;
  }
  return quotas_.Take(*record, request.bytes, request.received);
}

bool Gate::HasOldSecret(const Client& client, const Access& access) {
  if (client.secret_hash.empty()) return false;
  const wire::User* record = Find(access, client.user);
  return record == nullptr || record->hash() != client.secret_hash;
}

FairShare::Place Gate::Queue(const Request& request) {
  if (!Queues(request) || access() == nullptr) return {};
  return shares_.Queue(request.client->user, request.bytes);
}

std::optional<wire::Error> Gate::Admit(Client& client) {
  const auto now = access();
  const wire::User* record = now == nullptr ? nullptr : Find(*now, client.user);
  return record == nullptr ? std::nullopt : quotas_.Admit(*record, client);
}

std::optional<wire::Error> Gate::TakeWatch(Client& client) {
  const auto now = access();
  const wire::User* record = now == nullptr ? nullptr : Find(*now, client.user);
  return record == nullptr ? std::nullopt : quotas_.TakeWatch(*record);
}

std::vector<Access::Change> Gate::TakeNews() {
  std::vector<Access::Change> news;
  const auto now = replica_.state().access();
  if (now == nullptr || now->index <= told_) return news;
  for (const Access::Change& change : now->changes) {
    if (change.index > told_) news.push_back(change);
  }
  told_ = now->index;
  return news;
}

wire::Error Gate::Denied(const Request& request) {
  const std::string& user = request.client->user;
  if (user.empty()) {
    return MakeError(wire::DENIED,
                     "this cluster has users, and you are none: show a client's certificate, or "
                     "sign in with a name and a secret");
  }
  return MakeError(wire::DENIED,
                   fmt::format("user {} may not do that; `quorate whoami` shows what it may, and "
                               "who administers the cluster can change it",
                               user));
}

}  // namespace quorate::server
