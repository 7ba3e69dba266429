#include "client/member_client.h"

#include "client/call/call.h"

namespace quorate {

internal::CallPtr MemberClient::KeepingView(internal::CallPtr call, bool keeps_view) {
  call->keeps_view = keeps_view;
  return call;
}

internal::CallPtr MemberClient::InView(internal::CallPtr call, std::uint64_t kept_view) {
  call->kept_view = kept_view;
  return call;
}

}  // namespace quorate
