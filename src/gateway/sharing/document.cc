#include "src/gateway/sharing/document.h"

#include <boost/asio/dispatch.hpp>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "src/gateway/message/replies.h"
#include "src/memory/acquire.h"

namespace quorate::gateway {
namespace {

// The memory of a request includes a reply of this size, so probes never wait.
constexpr std::size_t kShortDocumentBytes = 4 << 10;
// This outlasts the eviction of stalled readers, and is below Prometheus's default timeout of 10 s.
constexpr std::chrono::seconds kMaxDocumentWait{7};

class PendingDocument : public std::enable_shared_from_this<PendingDocument> {
 public:
  PendingDocument(boost::asio::io_context& loop, const HttpRequest& request, RenderDocument render,
                  HttpReplyCallback respond, HttpLoad* load)
      : loop_(loop),
        load_(load),
        render_(std::move(render)),
        respond_(std::move(respond)),
        reserved_(request.account) {}

  // The rendering thread may be the last owner, so no charge remains here after the reply.
  void Render() {
    render_([self = shared_from_this()](HttpReply page) {
      boost::asio::dispatch(self->loop_, [self, page = std::move(page)]() mutable {
        self->OnRendered(std::move(page));
      });
    });
  }

 private:
  using Clock = std::chrono::steady_clock;

  void OnRendered(HttpReply page) {
    const std::size_t bytes = page.body.size();
    if (bytes > kShortDocumentBytes && !reserved_.TryResize(bytes) && !TryUseReserve(bytes)) {
      return AwaitMemory(bytes + bytes / 8);  // the next rendering may be a little longer
    }
    page.reserved = std::move(reserved_);
    respond_(std::move(page));
  }

  bool TryUseReserve(std::size_t bytes) {
    if (load_ == nullptr) return false;
    memory::Charge charge(load_->NewReserveAccount());
    charge.account()->SetUser(reserved_.account()->user());
    if (!charge.TryResize(bytes)) return false;
    reserved_ = std::move(charge);
    return true;
  }

  void AwaitMemory(std::size_t bytes) {
    reserved_.Resize(0);
    memory::Acquire(loop_, {reserved_.account(), bytes, deadline_},
                    [self = shared_from_this()](std::optional<memory::Charge> granted) {
                      if (!granted) return self->Reject();
                      self->reserved_ = *std::move(granted);
                      self->Render();
                    });
  }

  void Reject() const {
    if (load_ != nullptr) load_->CountRejection(HttpLoad::Limit::kMemory);
    respond_(OverloadedReply("this node holds too many unread responses (--memory). Retry later"));
  }

  boost::asio::io_context& loop_;
  HttpLoad* const load_;
  const RenderDocument render_;
  const HttpReplyCallback respond_;
  const Clock::time_point deadline_ = Clock::now() + kMaxDocumentWait;
  memory::Charge reserved_;
};

}  // namespace

void SendDocument(boost::asio::io_context& loop, const HttpRequest& request, RenderDocument render,
                  HttpReplyCallback respond, HttpLoad* load) {
  std::make_shared<PendingDocument>(loop, request, std::move(render), std::move(respond), load)
      ->Render();
}

}  // namespace quorate::gateway
