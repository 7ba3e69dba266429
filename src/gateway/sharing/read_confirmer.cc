#include "src/gateway/sharing/read_confirmer.h"

#include <boost/asio/post.hpp>
#include <chrono>

#include "base/situation.h"

namespace quorate::gateway {
namespace {

// Two round trips between distant regions fit. A node that lags delays a read by this much.
constexpr std::chrono::milliseconds kConfirmationTimeout{700};
// A read needs this much of its time afterwards, in case the confirmation fails.
constexpr std::chrono::milliseconds kMinTimeAfterConfirmation{150};
// A lagging node would otherwise add the timeout to every read. A longer pause delays the return to
// shared confirmations.
constexpr std::chrono::seconds kPauseAfterFailedConfirmation{2};

}  // namespace

void ReadConfirmer::Confirm(Clock::time_point expires, Done done) {
  const Clock::time_point now = Clock::now();
  if (now < paused_until_ || expires < now + kConfirmationTimeout + kMinTimeAfterConfirmation) {
    return done(nullptr);
  }
  next_.push_back(std::move(done));
  QUORATE_SITUATION_IF("port-reads-share-confirmation", next_.size() > 1);
  if (next_.size() > 1) return;
  if (node_ == 0) return FindNode();
  boost::asio::post(loop_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Read();
  });
}

void ReadConfirmer::FindNode() {
  const auto on_status = [weak = weak_from_this()](const Result<NodeStatus>& status) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    if (status) {
      self->node_ = status->id;
      return self->Read();
    }
    for (const Done& done : std::exchange(self->next_, {})) done(nullptr);
  };
  member_->AsyncStatus(endpoint_, CallOptions().Timeout(kConfirmationTimeout), on_status);
}

void ReadConfirmer::Read() {
  member_->AsyncReadHistory(ReadOptions().Node(node_).Timeout(kConfirmationTimeout),
                            [weak = weak_from_this(),
                             waiting = std::exchange(next_, {})](const Result<HistoryPage>& page) {
                              const auto self = weak.lock();
                              if (self == nullptr) return;
                              if (!page)
                                self->paused_until_ = Clock::now() + kPauseAfterFailedConfirmation;
                              const Proof proof =
                                  page ? std::make_shared<const ReadReply>(*page) : nullptr;
                              for (const Done& done : waiting) done(proof);
                            });
}

ReadReply Certify(const ReadReply& confirmed, const ReadReply& read) {
  ReadReply proof = confirmed;
  proof.certificate.node = read.certificate.node;
  proof.certificate.term = read.certificate.term;
  proof.certificate.applied_index = read.certificate.applied_index;
  proof.certificate.entry_term = read.certificate.entry_term;
  proof.token = proof.position();
  return proof;
}

}  // namespace quorate::gateway
