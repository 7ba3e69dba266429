#include "src/etcd_api/scrapes.h"

#include <chrono>
#include <utility>

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kPauseBetweenPages{200};

HttpReply TooManyScrapesReply() {
  return {.status = 503, .body = "this node has no memory for further replies (--memory)\n"};
}

}  // namespace

Scrapes::Scrapes(const Node& node, const http_api::Lanes& lanes)
    : node_(node),
      lanes_(lanes),
      pause_(node.loop, std::chrono::seconds(0)),
      page_([this](SharedRead<Page>::Done done) { Render(std::move(done)); }) {}

void Scrapes::Serve(const HttpRequest& request, HttpReplyCallback respond) {
  if (request.method != "GET" && request.method != "HEAD") {
    return respond(
        {.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "GET, HEAD"}}});
  }
  page_.Then(
      [this, sender = request.sender(), respond = std::move(respond)](const Result<Page>& page) {
        if (!page) return respond(TooManyScrapesReply());
        // Thousands of scrapes may have waited for this page, so its copies take turns.
        lanes_.Convert(sender, (*page)->size(), [account = sender.account, text = *page, respond] {
          if (!account->HasRoom(text->size())) return respond(TooManyScrapesReply());
          respond({.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = *text});
        });
      });
}

void Scrapes::Render(SharedRead<Page>::Done done) {
  pause_.async_wait([this, done = std::move(done)](const boost::system::error_code& error) {
    if (error) return;
    node_.read_metrics([this, done](std::string text) {
      pause_.expires_after(kPauseBetweenPages);
      done(std::make_shared<const std::string>(std::move(text)));
    });
  });
}

}  // namespace quorate::etcd_api
