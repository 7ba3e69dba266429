// Passes each frame after the hello to its handler, and stops reading from clients that do not read
// their replies.
#pragma once

#include <memory>

#include "client/proto/frame.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class ClientConnection;
class Loop;
class StallMeter;
struct ServiceComponents;
struct ServiceLimits;

// For the event loop's thread.
class RequestDispatcher {
 public:
  RequestDispatcher(ServiceComponents& components, const ServiceLimits& limits, const Loop& loop,
                    StallMeter& stalls)
      : components_(components), limits_(limits), loop_(loop), stalls_(stalls) {}

  // May remove the client.
  void Receive(ClientConnection& client, const wire::Frame& frame);
  // Answers a frame that the connection has discarded.
  void RejectForMemory(ClientConnection& client, const wire::Frame& frame);

 private:
  Request NewRequest(std::shared_ptr<Client> client, const wire::Frame& frame) const;
  raft::Duration UnreadTime(ClientConnection& client, raft::Time now) const;
  void AnswerPing(ClientConnection& client, const wire::Frame& frame);
  void DispatchAfterCatchUp(ClientConnection& client, const wire::Frame& frame);
  void Dispatch(ClientConnection& client, const wire::Frame& frame);
  void PauseIfUnread(const ClientConnection& client) const;

  ServiceComponents& components_;
  const ServiceLimits& limits_;
  const Loop& loop_;
  StallMeter& stalls_;
};

}  // namespace quorate::server
