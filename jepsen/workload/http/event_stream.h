// Follows a range through the event streams of /v1/watch, and resumes after the last event's id.
//
// Silence never makes the reader reconnect, because that would hide a stream that has stalled. The
// liveness checker excuses the reader while a fault affects its node.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "jepsen/workload/http/connection.h"
#include "jepsen/workload/worker.h"

namespace quorate::workload::http {

class EventStream {
 public:
  struct Listener {
    std::function<void(std::uint64_t node)> on_node;  // before each attempt to connect
    std::function<void(const ChangePage&)> on_page;   // for each event with an id
  };

  // A reader stays at its node until the stream breaks. One that `roams` also leaves when the
  // stream reports trouble, and after a random number of events.
  EventStream(Worker& worker, Range range, bool roams, Listener listener);

  // Returns the final error that ended a stream.
  awaitable<Error> Follow(Token from);

 private:
  struct Event {
    std::string id;
    std::string name;
    std::string data;
  };

  std::uint64_t AnyNode();
  Request NextRequest();
  awaitable<void> ReadStream();
  void HandleLines(std::string& text);
  void Handle(const Event& event);

  Worker& worker_;
  const Range range_;
  const bool roams_;
  const Listener listener_;
  std::uint64_t node_;
  std::string start_;
  std::string last_id_;
  std::optional<Error> error_;

  // The state of the current connection.
  Event event_;
  ChangePage page_;  // the changes since the last id
  std::uint64_t events_left_ = 0;
};

}  // namespace quorate::workload::http
