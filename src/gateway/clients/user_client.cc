#include "src/gateway/clients/user_client.h"

#include <optional>
#include <utility>

#include "client/call/session.h"

namespace quorate::gateway {
namespace {

// The position in UserClient::lane_clients_.
std::optional<std::size_t> LaneClientIndex(Lane lane) {
  if (lane == Lane::kLookup || lane == Lane::kList) return 0;
  if (lane == Lane::kBulk) return 1;
  if (lane == Lane::kWatch) return 2;
  if (lane == Lane::kLocal) return 3;
  if (lane == Lane::kUpdate) return 4;
  return std::nullopt;
}

}  // namespace

UserClient::UserClient(boost::asio::io_context& loop, const MemberOptions& member, HttpLoad& load,
                       const ClientMemory& memory, Lifetime lifetime)
    : client(loop, member),
      usage(load.shared->Get<UserUsage>(member.sign_in.user)),
      scanners(std::make_shared<ScannerPool>(loop, member, memory, usage)),
      loop_(loop),
      member_(member),
      load_(load),
      memory_(memory),
      charge_(memory.ChargeClient()),
      lifetime_(lifetime) {}

std::shared_ptr<UserClient> UserClient::For(Lane lane) {
  const std::optional<std::size_t> index = LaneClientIndex(lane);
  if (!index || lifetime_ == Lifetime::kTemporary || serves_one_lane_) return shared_from_this();
  std::shared_ptr<UserClient>& other = lane_clients_.at(*index);
  if (other == nullptr) {
    other = std::make_shared<UserClient>(loop_, member_, load_, memory_, lifetime_);
    other->on_denied = on_denied;
    other->serves_one_lane_ = true;
  }
  return other;
}

Session UserClient::session() {
  if (session_.lost()) session_ = {};
  // A session accepts a limited number of writes after its oldest unanswered one. A new session is
  // opened at half of that limit, so that one stuck write does not block all others.
  constexpr std::size_t kHalf = internal::kMaxPendingWrites / 2;
  if (!opening_ && (!session_ || StateOf(session_)->open.size() >= kHalf)) OpenSession();
  return session_ && internal::HasRoom(*StateOf(session_)) ? session_ : Session();
}

void UserClient::OpenSession() {
  has_written_ = true;
  if (lifetime_ == Lifetime::kTemporary) return;
  opening_ = true;
  // No keys are attached to the session, so it may outlive a node that dies. The handler keeps this
  // object alive, so that a session that arrives late is closed with it.
  client.AsyncOpenSession(
      {.ttl = std::chrono::minutes(10)}, [self = shared_from_this()](Result<Session> opened) {
        self->opening_ = false;
        if (opened) {
          self->session_ = *std::move(opened);
          StateOf(self->session_)->best_effort = true;
        } else if (opened.error().code == ErrorCode::kDenied && self->on_denied) {
          self->on_denied(std::nullopt);
        }
      });
}

void UserClient::HandOverTo(const std::shared_ptr<UserClient>& pooled) {
  successor_ = pooled;
  if (has_written_) pooled->session();
}

}  // namespace quorate::gateway
