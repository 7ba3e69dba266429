// Passes each frame after the hello to its handler, and stops reading from clients that do not read
// their replies.
#pragma once

#include "client/proto/frame.h"

namespace quorate::server {

class ClientConnection;
struct MemoryBudget;
struct ServiceComponents;
struct ServiceLimits;

// For the event loop's thread.
class RequestDispatcher {
 public:
  RequestDispatcher(ServiceComponents& components, const ServiceLimits& limits,
                    const MemoryBudget& memory)
      : components_(components), limits_(limits), memory_(memory) {}

  // May remove the client.
  void Receive(ClientConnection& client, const wire::Frame& frame);

 private:
  void AnswerPing(ClientConnection& client, const wire::Frame& frame);
  void DispatchAfterCatchUp(ClientConnection& client, const wire::Frame& frame);
  void Dispatch(ClientConnection& client, const wire::Frame& frame);
  void PauseIfUnread(const ClientConnection& client) const;

  ServiceComponents& components_;
  const ServiceLimits& limits_;
  const MemoryBudget& memory_;
};

}  // namespace quorate::server
