// Serves the documents about sessions (sessions/session_document.h) as strong reads. Changes of
// sessions are writes (write_handler.h).
#pragma once

#include "src/server/protocol/request.h"
#include "src/server/sessions/session_document.h"

namespace quorate::server {

class Authorizer;
class ReadExecutor;
class Replica;

// For the event loop's thread.
class SessionHandler {
 public:
  struct Deps {
    const Replica& replica;
    const Authorizer& authorizer;
    ReadExecutor& reads;
    SessionDirectory& directory;
  };
  explicit SessionHandler(const Deps& deps) : deps_(deps) {}

  // The request must have been admitted.
  void Handle(SessionQuery query, Request request);
  // Call it once a second.
  void Sweep();

 private:
  const Deps deps_;
};

}  // namespace quorate::server
