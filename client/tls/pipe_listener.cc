#include "client/tls/pipe_listener.h"

#include <boost/asio/post.hpp>

namespace quorate::tls {
namespace {

// Attaches a listener to the event loop of its clients, which keeps it out of the public options.
class OfferedListener final : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;
  explicit OfferedListener(boost::asio::execution_context& loop) : service(loop) {}

  static std::shared_ptr<PipeListener>& Of(boost::asio::execution_context& loop) {
    return boost::asio::use_service<OfferedListener>(loop).listener_;
  }

 private:
  void shutdown() override {}

  std::shared_ptr<PipeListener> listener_;
};

}  // namespace

void PipeListener::OfferTo(boost::asio::io_context& clients) {
  OfferedListener::Of(clients) = shared_from_this();
}

std::shared_ptr<PipeListener> PipeListener::Find(boost::asio::io_context& clients,
                                                 const std::string& address) {
  const std::shared_ptr<PipeListener>& offered = OfferedListener::Of(clients);
  return offered != nullptr && offered->address_ == address ? offered : nullptr;
}

void PipeListener::Start(Accepted accepted) {
  const MutexLock lock(mutex_);
  accepted_ = std::move(accepted);
}

std::optional<Stream> PipeListener::Connect(const PipeEnd::Executor& client) {
  if (!accepted()) return std::nullopt;
  auto ends = PipeEnd::MakePair(client, loop_.get_executor());
  boost::asio::post(loop_, [self = shared_from_this(), end = std::move(ends.second)]() mutable {
    const Accepted accept = self->accepted();
    if (accept) accept(self->MakeStream(self->loop_.get_executor(), std::move(end)));
  });
  return MakeStream(client, std::move(ends.first));
}

PipeListener::Accepted PipeListener::accepted() const {
  const MutexLock lock(mutex_);
  return accepted_;
}

Stream PipeListener::MakeStream(const PipeEnd::Executor& executor,
                                std::unique_ptr<PipeEnd> end) const {
  Stream stream(executor, std::move(end), address_);
  if (confidential_) stream.TrustNetwork();
  return stream;
}

}  // namespace quorate::tls
