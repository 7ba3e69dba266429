#include "src/etcd_api/scrapes.h"

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "src/gateway/sharing/document.h"

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kPauseBetweenPages{200};
constexpr std::chrono::milliseconds kPauseBetweenScrapes{4};

HttpReply TooManyScrapesReply() {
  return {.status = 503, .body = "this node has no memory for further replies (--memory)\n"};
}

HttpReply CopyOfPage(const HttpReply& page) {
  return {.status = page.status, .content_type = page.content_type, .body = page.body};
}

}  // namespace

Scrapes::Scrapes(const Node& node, const gateway::Lanes& lanes)
    : node_(node),
      lanes_(lanes),
      page_(node.loop, kPauseBetweenPages,
            [&node](HttpReplyCallback done) {
              node.read_metrics([done = std::move(done)](Parsed<std::string> text) {
                if (!text) return done({.status = 500, .body = text.error() + "\n"});
                done({.content_type = "text/plain; version=0.0.4; charset=utf-8",
                      .body = *std::move(text)});
              });
            }),
      replies_(std::make_shared<gateway::CallWindow>(
          node.loop, gateway::CallWindow::Limits{.total = 1, .per_connection = 1})) {}

void Scrapes::Serve(const HttpRequest& request, HttpReplyCallback respond) {
  if (request.method != "GET" && request.method != "HEAD") {
    return respond(
        {.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "GET, HEAD"}}});
  }
  auto render = [this, account = request.account, usage = request.usage,
                 is_repeated = false](HttpReplyCallback done) mutable {
    // The reservation for a repetition must not count against its own connection.
    if (std::exchange(is_repeated, true)) return done(CopyOfPage(*latest_));
    page_.Get([this, account, usage,
               done = std::move(done)](const std::shared_ptr<const HttpReply>& page) {
      latest_ = page;
      Enqueue({account, usage}, done);
    });
  };
  gateway::SendDocument(node_.loop, request, std::move(render), std::move(respond));
}

void Scrapes::Enqueue(const Sender& sender, const HttpReplyCallback& respond) {
  using gateway::CallWindow;
  auto start = [this, account = sender.account, usage = sender.usage,
                respond](std::optional<CallWindow::Turn> turn) {
    Reply({account, usage}, respond);
    const auto pause =
        std::make_shared<boost::asio::steady_timer>(node_.loop, kPauseBetweenScrapes);
    pause->async_wait([pause, held = std::move(turn)](const boost::system::error_code&) {});
  };
  replies_->Wait(sender, {latest_->body.size()}, CallWindow::Clock::time_point::max(),
                 std::move(start));
}

void Scrapes::Reply(const Sender& sender, const HttpReplyCallback& respond) const {
  lanes_.Convert(sender, latest_->body.size(), [account = sender.account, page = latest_, respond] {
    respond(account->Allows({memory::Purpose::kScrape}) ? CopyOfPage(*page)
                                                        : TooManyScrapesReply());
  });
}

}  // namespace quorate::etcd_api
