#include "client/recipes/blocking.h"

#include <stdexcept>
#include <variant>

#include "client/types/errors.h"

namespace quorate::internal {

void RefuseOnLoop(boost::asio::io_context& loop) {
  if (!loop.get_executor().running_in_this_thread()) return;
  throw std::logic_error(
      "blocking quorate::Client call from the client's own event loop: use the Async method");
}

Error LoopNotRunningError(bool has_effect) {
  return MakeError(ErrorCode::kInternal,
                   has_effect ? ErrorClass::kUnknown : ErrorClass::kNotExecuted,
                   "no thread is running the io_context that was passed to this client");
}

void WaitAndHandle(boost::asio::io_context& loop, const std::shared_ptr<Core>& core, CallPtr call) {
  AnyHandler handler = std::move(call->handler);
  std::visit(
      [&]<typename Answer>(Handler<Answer>& step) {
        CallWithoutScope(step, Wait<Answer>(loop, core, std::move(call)));
      },
      handler);
}

}  // namespace quorate::internal
