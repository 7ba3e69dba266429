#include "src/gateway/sharing/lanes.h"

#include <boost/asio/post.hpp>
#include <optional>
#include <utility>

namespace quorate::gateway {

Lanes::Lanes(boost::asio::io_context& loop, std::shared_ptr<ReadConfirmer> confirmer)
    : loop_(loop), confirmer_(std::move(confirmer)) {
  for (std::size_t lane = 0; lane < kLimits.size(); ++lane) {
    queues_.at(lane) = std::make_shared<CallWindow>(loop, kLimits.at(lane));
  }
}

// Large replies would delay those of the other callers on the lane's connection.
Lane Lanes::LaneFor(const Sender& sender, const CallPlan& plan) {
  const bool large = CallWindow::ExpectedReply(*sender.usage, plan.demand) > kMaxSmallWeight;
  return plan.lane == Lane::kUpdate && large ? Lane::kBulk : plan.lane;
}

std::optional<Admission> Lanes::TryStart(const Sender& sender, const CallPlan& plan) const {
  const Lane lane = LaneFor(sender, plan);
  if (queue(lane) == nullptr) return Admission{lane};
  std::optional<CallWindow::Turn> turn = queue(lane)->TryStart(sender, plan.demand);
  if (!turn) return std::nullopt;
  return Admission{lane, *std::move(turn)};
}

void Lanes::Wait(const Sender& sender, const CallPlan& plan, CallWindow::Clock::time_point expires,
                 Start start) const {
  auto enqueue = [this, account = sender.account, usage = sender.usage, plan, expires,
                  start = std::move(start)](const ReadConfirmer::Proof& proof) mutable {
    const Sender from{account, usage};
    const Lane lane = proof && plan.lane != Lane::kList ? Lane::kLocal : LaneFor(from, plan);
    queue(lane)->Wait(from, plan.demand, expires,
                      [lane, proof, next = std::move(start)](std::optional<CallWindow::Turn> turn) {
                        turn ? next(Admission{lane, *std::move(turn), proof}) : next(std::nullopt);
                      });
  };
  plan.is_strong_read ? confirmer_->Confirm(expires, std::move(enqueue)) : enqueue(nullptr);
}

void Lanes::Convert(const Sender& sender, std::size_t bytes, std::function<void()> convert) const {
  queue(Lane::kConvert)
      ->Wait(sender, {bytes, false}, CallWindow::Clock::time_point::max(),
             [&loop = loop_, convert = std::move(convert)](std::optional<CallWindow::Turn> turn) {
               convert();
               boost::asio::post(loop, [turn = std::move(turn)] {});
             });
}

}  // namespace quorate::gateway
