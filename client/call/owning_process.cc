#include "client/call/owning_process.h"

#include <boost/asio/post.hpp>
#include <utility>
#include <vector>

#include "client/common/code_pin.h"
#include "client/common/mutex.h"
#include "client/types/errors.h"

namespace quorate::internal {
namespace {

// Records the latest process that has called notify_fork(fork_child) on a loop. Each copy of the
// library has its own `id`, and thus its own listener.
class ForkListener final : public boost::asio::execution_context::service {
 public:
  using Context = boost::asio::execution_context;
  static inline Context::id id;

  explicit ForkListener(Context& context) : service(context) {}
  std::shared_ptr<const std::atomic<std::uint32_t>> notified() const { return notified_; }

 private:
  void shutdown() override {}
  void notify_fork(Context::fork_event event) override {
    if (event == Context::fork_child) *notified_ = ForkCounter().generation();
  }

  const std::shared_ptr<std::atomic<std::uint32_t>> notified_ =
      std::make_shared<std::atomic<std::uint32_t>>(0);
};

struct KeptObjects {
  Mutex mutex;
  std::vector<std::shared_ptr<const void>> objects QUORATE_GUARDED_BY(mutex);
};

}  // namespace

std::shared_ptr<OwningProcess> OwningProcess::Of(boost::asio::io_context& loop) {
  auto owner = std::make_shared<OwningProcess>();
  boost::asio::execution_context& context = loop;
  owner->notified_ = boost::asio::use_service<ForkListener>(context).notified();
  boost::asio::post(loop, [owner] { owner->Claim(); });
  return owner;
}

void OwningProcess::Claim() {
  claimed_ = forks_.generation();
}

bool OwningProcess::inherited() const {
  // Every use of a client passes here. If another copy of the library created the client, that use
  // leaves handlers and lookups in this copy's code, of which the other's destructor knows nothing.
  if (forks_.is_of_other_copy()) CodePin::Set();
  const std::uint32_t current = forks_.generation();
  const std::uint32_t claimed = claimed_;
  return claimed != current && claimed != 0 && *notified_ != current;
}

Error InheritedClientError() {
  return MakeError(ErrorCode::kClosed, ErrorClass::kFinal,
                   "this client was inherited through fork() and belongs to the parent process: "
                   "create a new client in the child");
}

void KeepForever(std::shared_ptr<const void> object) {
  auto& kept = PerProcess<KeptObjects>();
  const MutexLock lock(kept.mutex);
  kept.objects.push_back(std::move(object));
}

}  // namespace quorate::internal
