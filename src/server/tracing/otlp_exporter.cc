#include "src/server/tracing/otlp_exporter.h"

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <chrono>
#include <ctime>
#include <functional>
#include <memory>
#include <utility>

#include "src/format/version.h"
#include "src/server/tracing/retry_after.h"
#include "src/server/util/clock.h"
#include "src/server/util/logger.h"

namespace quorate::server {

namespace beast = boost::beast;
namespace http = beast::http;
using boost::system::error_code;

namespace {

constexpr std::chrono::seconds kCollectorTimeout{10};  // for connecting, and again for the request
constexpr std::uint64_t kMaxCollectorResponseBytes = 64 << 10;

// An interim response, such as 100 Continue, precedes the final one. 101 ends the use of HTTP.
bool IsInterimStatus(unsigned status) {
  return status / 100 == 1 && status != 101;
}

}  // namespace

// One HTTP request, on its own connection.
class OtlpExporter::Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  // Called once. `reason` is for the log if the export failed. Status 0 means no response.
  using Done = std::function<void(const SpanQueue::Response& response, const std::string& reason)>;

  // `body` is not copied, and must stay valid until `done` is called.
  Exchange(boost::asio::io_context& io, const CollectorUrl& url, const std::string& body, Done done)
      : stream_(io), request_(http::verb::post, url.path, 11), done_(std::move(done)) {
    request_.set(http::field::host, url.address.ToString());
    request_.set(http::field::user_agent, std::string("quorate/") + kProgramVersion);
    request_.set(http::field::content_type, "application/x-protobuf");
    request_.keep_alive(false);
    request_.body() = {body.data(), body.size()};
    request_.prepare_payload();
  }

  void Start(Dialer::Socket socket) {
    stream_.socket() = std::move(socket);
    stream_.expires_after(kCollectorTimeout);
    Write();
  }

 private:
  using Parser = http::response_parser<http::string_body>;

  void Write() {
    http::async_write(stream_, request_,
                      [self = shared_from_this()](const error_code& error, std::size_t) {
                        error ? self->done_({}, error.message()) : self->Read();
                      });
  }
  void Read() {
    parser_ = std::make_unique<Parser>();
    parser_->body_limit(kMaxCollectorResponseBytes);
    http::async_read(
        stream_, buffer_, *parser_,
        [self = shared_from_this()](const error_code& error, std::size_t) { self->OnRead(error); });
  }
  void OnRead(const error_code& error) {
    if (!parser_->is_header_done()) return done_({}, error.message());
    const auto& response = parser_->get();
    if (IsInterimStatus(response.result_int())) return Read();
    const auto header = [&response](http::field name) {
      return std::string_view(response[name].data(), response[name].size());
    };
    done_({.status = response.result_int(),
           .retry_after = ParseRetryAfter(header(http::field::retry_after),
                                          header(http::field::date), std::time(nullptr)),
           .body = response.body()},
          "HTTP status " + std::to_string(response.result_int()));
  }

  beast::tcp_stream stream_;
  http::request<http::span_body<const char>> request_;
  const Done done_;
  beast::flat_buffer buffer_;
  std::unique_ptr<Parser> parser_;  // a parser reads only one response
};

OtlpExporter::OtlpExporter(boost::asio::io_context& io, CollectorUrl url,
                           const otlp::Resource& resource, SpanCounts& counts, const Logger& log)
    : io_(io), url_(std::move(url)), log_(log), queue_(resource, counts), dialer_(io) {}

void OtlpExporter::Add(Spans& spans) {
  queue_.Add(spans);
  if (!request_in_flight_ && queue_.HasFullBatch()) Sweep(BootTime());
}

void OtlpExporter::Sweep(raft::Time now) {
  if (request_in_flight_) return;
  const std::string* body = queue_.NextRequestBody(now);
  if (body == nullptr) return;
  request_in_flight_ = true;
  const auto done = [this](const auto& response, const auto& reason) {
    OnResponse(response, reason);
  };
  dialer_.Dial({url_.address, kCollectorTimeout, failures_},
               [this, body, done](const std::string& failure, Dialer::Socket socket) {
                 if (!failure.empty()) return OnResponse({}, failure);
                 std::make_shared<Exchange>(io_, url_, *body, done)->Start(std::move(socket));
               });
}

void OtlpExporter::OnResponse(const SpanQueue::Response& response, const std::string& reason) {
  request_in_flight_ = false;
  const bool accepted = queue_.OnResponse(response, BootTime());
  if (!accepted) ++failures_;
  if (std::exchange(last_accepted_, accepted) == accepted) return;
  const std::string url = "http://" + url_.address.ToString() + url_.path;
  if (accepted) {
    log_.Info("trace export succeeded", {{"url", url}});
  } else {
    log_.Warn("trace export failed: spans are dropped when the queue is full",
              {{"url", url}, {"reason", reason}});
  }
}

}  // namespace quorate::server
