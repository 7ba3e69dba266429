// The handler for watches, which streams changes as server-sent events.
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/types/errors.h"
#include "src/format/arguments.h"
#include "src/http_api/events.h"
#include "src/http_api/exchange.h"
#include "src/http_api/watch_hub.h"

namespace quorate::http_api {
namespace {

constexpr const char* kEventStreamType = "text/event-stream";
// The reply's status depends on the first page, so a node must not hold that request for long.
constexpr std::chrono::milliseconds kFirstQuietTime{250};
// A stream without a page for this long reports trouble. It exceeds WatchOptions::quiet, and is far
// below the read timeouts of proxies.
constexpr std::chrono::seconds kMaxStreamSilence{7};
// An overload usually ends within a few retries, so only a long silence reports it as trouble.
constexpr std::chrono::milliseconds kOverloadRetryDelay{100};
constexpr std::chrono::milliseconds kStreamRetryDelay{500};

// A failed sign-in is kNotExecuted too, but each retry would count towards the user's lockout.
bool IsTransient(const Error& error) {
  return error.error_class == ErrorClass::kNotExecuted && error.code != ErrorCode::kCompacted &&
         error.code != ErrorCode::kDenied;
}

// A browser's EventSource reconnects after a lost connection, but never after an error status.
bool IsEventSource(const HttpRequest& request) {
  return ToLowerCase(request.Header("Accept")).find(kEventStreamType) != std::string::npos;
}

// Fetches one page at a time, and only after the reader has received the previous one. A slow
// reader therefore holds one page and a position. The stream continues through transient errors.
//
// The silence timer owns the stream until the reply begins, and the connection from then on.
class EventStream : public std::enable_shared_from_this<EventStream> {
 public:
  EventStream(const Exchange& exchange, Range range, const std::optional<Token>& from)
      : user_client_(exchange.user_client),
        user_usage_(user_client_->usage),
        account_(exchange.request.account),
        range_(std::move(range)),
        is_event_source_(IsEventSource(exchange.request)),
        respond_(exchange.respond),
        silence_timer_(user_client_->loop()),
        retry_timer_(user_client_->loop()) {
    options_.from = from;
    options_.previous = exchange.parameters.return_previous;
    options_.quiet = kFirstQuietTime;
    options_.node = exchange.parameters.node;
    options_.request_id = exchange.respond.request_id();
    options_.max_age = exchange.parameters.max_age;
    ++user_usage_->event_streams;
  }
  ~EventStream() { --user_usage_->event_streams; }
  EventStream(const EventStream&) = delete;
  EventStream& operator=(const EventStream&) = delete;

  void Begin() {
    AwaitSilence();
    Fetch();
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Send = std::function<void(HttpChunk)>;

  // Returns a callback that calls `method` unless the stream has been destroyed.
  template <typename Argument>
  auto IfAlive(void (EventStream::*method)(const Argument&)) {
    return [weak = weak_from_this(), method](const Argument& argument) {
      if (const auto self = weak.lock()) std::invoke(method, *self, argument);
    };
  }

  void Fetch() {
    fetching_ = true;
    if (hub_ == nullptr) return FindWatchHub(*user_client_, IfAlive(&EventStream::OnHub));
    hub_->Next(range_, options_, {account_, IfAlive(&EventStream::OnBatch)});
  }

  void OnHub(const Result<std::shared_ptr<WatchHub>>& hub) {
    if (!hub) return OnError(hub.error());
    hub_ = *hub;
    user_client_ = nullptr;
    Fetch();
  }

  void OnBatch(const Result<EventBatch>& batch) {
    if (!batch) return OnError(batch.error());
    fetching_ = false;
    error_.reset();
    options_.from = batch->next;
    options_.quiet = WatchOptions().quiet;
    if (!respond_) return Emit(batch->ToChunk());
    HttpReply reply = StreamReply();
    if (batch->certificate.node != 0) gateway::AddHeaders(reply, batch->certificate, batch->next);
    if (batch->shared == nullptr) {
      reply.body = batch->text;
    } else {
      Emit(batch->ToChunk());
    }
    Respond(std::move(reply));
  }

  void OnError(const Error& error) {
    const bool over_limit =
        error.code == ErrorCode::kTooMany || (hub_ != nullptr && hub_->IsOverQuota(error));
    if (respond_ && (over_limit || !IsTransient(error))) return Respond(gateway::ErrorReply(error));
    if (!IsTransient(error)) {
      return Emit({.bytes = ErrorEvent(error), .then = HttpChunk::Then::kAbort});
    }
    const bool overloaded = error.code == ErrorCode::kOverloaded;
    const bool is_news = !error_ && !overloaded;
    error_ = error;
    retry_timer_.expires_after(overloaded ? kOverloadRetryDelay : kStreamRetryDelay);
    retry_timer_.async_wait(IfAlive(&EventStream::OnRetryTimer));
    if (is_news && (!respond_ || is_event_source_)) ReportTrouble();
  }

  void OnRetryTimer(const boost::system::error_code& cancelled) {
    if (!cancelled) Fetch();
  }

  void AwaitSilence() {
    silence_timer_.expires_at(last_output_ + kMaxStreamSilence);
    silence_timer_.async_wait(
        [owner = respond_ ? shared_from_this() : nullptr,
         on_timer = IfAlive(&EventStream::OnSilenceTimer)](const auto& error) { on_timer(error); });
  }

  void OnSilenceTimer(const boost::system::error_code& cancelled) {
    if (cancelled) return;
    if (Clock::now() >= last_output_ + kMaxStreamSilence) ReportTrouble();
    AwaitSilence();
  }

  void ReportTrouble() {
    last_output_ = Clock::now();
    const Error error = error_.value_or(internal::MakeError(
        ErrorCode::kDeadline, ErrorClass::kNotExecuted, "no node has answered the watch in time"));
    if (respond_ && !is_event_source_) return Respond(gateway::ErrorReply(error));
    if (respond_) {
      HttpReply reply = StreamReply();
      reply.body = TroubleEvent(options_.from, ToString(error));
      return Respond(std::move(reply));
    }
    if (send_) Emit({.bytes = TroubleEvent(options_.from, ToString(error))});
  }

  HttpReply StreamReply() {
    return {.content_type = kEventStreamType, .next_chunk = [self = shared_from_this()](Send send) {
              self->OnReady(std::move(send));
            }};
  }

  void Respond(HttpReply reply) {
    const std::optional<Responder> respond = std::exchange(respond_, std::nullopt);
    last_output_ = Clock::now();
    AwaitSilence();  // replaces the wait that owns the stream
    if (respond) (*respond)(std::move(reply));
  }

  // The connection has written everything so far.
  void OnReady(Send send) {
    send_ = std::move(send);
    if (auto chunk = std::exchange(unsent_, std::nullopt)) return Emit(*std::move(chunk));
    if (!fetching_) Fetch();
  }

  void Emit(HttpChunk chunk) {
    last_output_ = Clock::now();
    if (send_) return std::exchange(send_, nullptr)(std::move(chunk));
    unsent_ = std::move(chunk);
  }

  std::shared_ptr<gateway::UserClient> user_client_;  // until the hub is known
  const std::shared_ptr<gateway::UserUsage> user_usage_;
  const std::shared_ptr<memory::Account> account_;
  std::shared_ptr<WatchHub> hub_;
  const Range range_;
  WatchOptions options_;
  const bool is_event_source_;

  std::optional<Responder> respond_;  // until the reply begins
  Send send_;                         // set while the connection waits for a chunk
  std::optional<HttpChunk> unsent_;   // arrived while the connection was writing
  bool fetching_ = false;             // includes the wait for a retry
  std::optional<Error> error_;        // the latest one since the last page
  Clock::time_point last_output_ = Clock::now();
  boost::asio::steady_timer silence_timer_;
  boost::asio::steady_timer retry_timer_;
};

}  // namespace

void Watch(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  const auto reject = [&](const std::string& reason) {
    exchange.respond(gateway::ErrorReply(400, "INVALID", reason));
  };
  const bool is_range = parameters.prefix || parameters.from_key || parameters.to;
  if (parameters.keys.size() > 1 || (!parameters.keys.empty() && is_range)) {
    return reject("a watch takes exactly one key, prefix or range");
  }
  if (!parameters.keys.empty() && parameters.keys.front().empty()) {
    return reject("the key is empty: name a key, or omit the parameter to watch all keys");
  }
  const std::string_view last_event_id = exchange.request.Header("Last-Event-ID");
  std::optional<Token> from;
  if (parameters.from || !last_event_id.empty()) {
    const Parsed<Token> parsed =
        ParseWatchFrom(last_event_id.empty() ? *parameters.from : last_event_id);
    if (!parsed) return reject("from: " + parsed.error());
    from = *parsed;
  }
  Range range = MakeKeyRange(parameters.prefix.value_or(""), parameters.from_key.value_or(""),
                             parameters.to.value_or(""));
  if (!parameters.keys.empty()) range = Range::Key(parameters.keys.front());
  std::make_shared<EventStream>(exchange, std::move(range), from)->Begin();
}

}  // namespace quorate::http_api
