#include "jepsen/workload/http/event_stream.h"

#include <iterator>
#include <limits>
#include <utility>

#include "jepsen/workload/http/replies.h"

namespace quorate::workload::http {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kConnectTimeout{1'000};
constexpr milliseconds kProbeInterval{1'000};
constexpr milliseconds kReconnectDelay{50};
// A roaming reader sometimes stays away long enough for its changes to be compacted.
constexpr std::uint64_t kLongestAbsenceMs = 2'000;
constexpr std::uint64_t kFewRoamingEvents = 4;
constexpr std::uint64_t kMostRoamingEvents = 300;

// The first page has the most changes, so a short stream is the most likely to end inside a page.
std::uint64_t ChooseEventCount(Chance& chance) {
  return 1 + chance.Below(chance.Of(0.3) ? kFewRoamingEvents : kMostRoamingEvents);
}

// The others are final, such as 410 for changes that have been compacted.
bool IsRetryable(int status) {
  return status == 429 || status == 503;
}

}  // namespace

EventStream::EventStream(Worker& worker, Range range, bool roams, Listener listener)
    : worker_(worker),
      range_(std::move(range)),
      roams_(roams),
      listener_(std::move(listener)),
      node_(AnyNode()) {}

std::uint64_t EventStream::AnyNode() {
  const auto& ports = worker_.run().settings.http_ports;
  const auto offset = static_cast<std::ptrdiff_t>(worker_.chance().Below(ports.size()));
  return std::next(ports.begin(), offset)->first;
}

awaitable<Error> EventStream::Follow(Token from) {
  Chance& chance = worker_.chance();
  start_ = chance.Of(0.7) ? ToString(from) : std::to_string(from.index);
  last_id_.clear();
  error_.reset();
  for (;;) {
    listener_.on_node(node_);
    co_await ReadStream();
    if (error_) co_return *error_;
    const bool stays_away = roams_ && events_left_ == 0 && chance.Of(0.1);
    const milliseconds absence(stays_away ? chance.Below(kLongestAbsenceMs) : 0);
    co_await Pause(worker_.run(), kReconnectDelay + absence);
    if (chance.Of(0.7)) node_ = AnyNode();
  }
}

// Streams of one node share their requests if their options are equal, so most have the defaults.
Request EventStream::NextRequest() {
  Chance& chance = worker_.chance();
  Request request{.target = "/v1/watch"};
  if (chance.Of(0.5)) {
    request.Add("prefix", range_.first);
  } else {
    request.Add("from-key", range_.first);
    request.Add("to", range_.last);
  }
  if (chance.Of(0.2)) request.Add("return-previous", "true");
  if (chance.Of(0.2)) request.Add("max-age", "1s");
  if (chance.Of(0.5)) request.headers["Accept"] = "text/event-stream";
  if (worker_.run().settings.bug == Bug::kStreamRestarts) last_id_.clear();
  // A browser repeats its first URL, and adds the header.
  const bool as_browser = last_id_.empty() || chance.Of(0.7);
  request.Add("from", as_browser ? start_ : last_id_);
  if (as_browser && !last_id_.empty()) request.headers["Last-Event-ID"] = last_id_;
  return request;
}

awaitable<void> EventStream::ReadStream() {
  event_ = {};
  page_ = {};
  events_left_ =
      roams_ ? ChooseEventCount(worker_.chance()) : std::numeric_limits<std::uint64_t>::max();
  const Port port{node_, worker_.number()};
  const auto connection = co_await worker_.run().http.Connect(port, kConnectTimeout);
  if (!connection) co_return;
  const Request request = NextRequest();
  Reply reply;
  const bool sent = co_await connection->Send(request);
  if (!sent) co_return;
  connection->ProbeEvery(kProbeInterval);
  const bool has_head = co_await connection->ReadHead(reply);
  if (!has_head) co_return;
  if (reply.status != 200) {
    const bool complete = co_await connection->ReadBody(reply);
    if (complete && !IsRetryable(reply.status)) error_ = ErrorOf(reply);
    co_return;
  }
  while (events_left_ > 0 && !connection->body_ended()) {
    const bool has_chunk = co_await connection->ReadChunk(reply);
    if (!has_chunk) co_return;
    HandleLines(reply.body);
  }
}

// Leaves an incomplete line in `text`.
void EventStream::HandleLines(std::string& text) {
  std::string_view rest = text;
  for (auto end = rest.find('\n'); end != rest.npos && events_left_ > 0; end = rest.find('\n')) {
    const std::string_view line = rest.substr(0, end);
    rest.remove_prefix(end + 1);
    const std::string_view value = line.substr(line.find(' ') + 1);
    if (line.starts_with("id: ")) event_.id = value;
    if (line.starts_with("event: ")) event_.name = value;
    if (line.starts_with("data: ")) event_.data = value;
    if (line.empty()) Handle(std::exchange(event_, {}));
  }
  text.erase(0, text.size() - rest.size());
}

void EventStream::Handle(const Event& event) {
  --events_left_;
  if (event.name == "change") {
    page_.changes.push_back(ChangeOfEvent(event.data));
  } else if (event.name == "error") {
    error_ = ErrorOfEvent(event.data);
    events_left_ = 0;
  } else if (roams_ && ReportsTrouble(event.data)) {
    events_left_ = 0;
  }
  if (event.id.empty()) return;
  last_id_ = event.id;
  page_.next = ParseToken(event.id).value();
  listener_.on_page(std::exchange(page_, {}));
}

}  // namespace quorate::workload::http
