// The linker's option --wrap puts these functions in the place of three of the server's methods.
#include <functional>
#include <utility>

#include "src/gateway/message/message.h"
#include "src/memory/pool.h"
#include "tests/controls/linked_bugs.h"

namespace quorate::memory {
namespace {

bool drops_replies = false;
bool loses_wake_ups = false;

HttpReplyCallback DropWhileScarce(const HttpRequest& request, HttpReplyCallback respond) {
  if (!drops_replies) return respond;
  return [account = request.account, respond = std::move(respond)](HttpReply reply) {
    const bool is_large = reply.next_chunk || reply.body.size() > (64 << 10);
    if (is_large && account->IsMemoryScarce()) {
      reply.body.clear();
      reply.next_chunk = [](const auto& sink) { sink({.then = HttpChunk::Then::kAbort}); };
    }
    respond(std::move(reply));
  };
}

}  // namespace

void InjectDroppedReply() {
  drops_replies = true;
}

void InjectLostWakeUp() {
  loses_wake_ups = true;
}

using Handle = void(void* api, const HttpRequest& request, HttpReplyCallback respond);
Handle RealHttpHandle asm("__real_" QUORATE_HTTP_HANDLE);
Handle WrappedHttpHandle asm("__wrap_" QUORATE_HTTP_HANDLE);
Handle RealEtcdHandle asm("__real_" QUORATE_ETCD_HANDLE);
Handle WrappedEtcdHandle asm("__wrap_" QUORATE_ETCD_HANDLE);

void WrappedHttpHandle(void* api, const HttpRequest& request, HttpReplyCallback respond) {
  respond = RaiseReadFloor(request, std::move(respond));
  RealHttpHandle(api, request, DropWhileScarce(request, std::move(respond)));
}

void WrappedEtcdHandle(void* api, const HttpRequest& request, HttpReplyCallback respond) {
  RealEtcdHandle(api, request, DropWhileScarce(request, std::move(respond)));
}

using WakeOnRelease = void(Pool* pool, const void* owner, std::function<void()> wake);
WakeOnRelease RealWakeOnRelease asm("__real_" QUORATE_WAKE_ON_RELEASE);
WakeOnRelease WrappedWakeOnRelease asm("__wrap_" QUORATE_WAKE_ON_RELEASE);

void WrappedWakeOnRelease(Pool* pool, const void* owner, std::function<void()> wake) {
  if (!loses_wake_ups) RealWakeOnRelease(pool, owner, std::move(wake));
}

}  // namespace quorate::memory
