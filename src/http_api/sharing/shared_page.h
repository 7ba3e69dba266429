// Lets many requests share one rendering of a page that occupies the node's event loop.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "src/http_api/message.h"

namespace quorate::http_api {

// Each request gets a page that was rendered after it arrived, and a pause follows each rendering.
// Used only on the thread that runs `loop`, which must not run after this object's destruction.
class SharedPage {
 public:
  using Page = std::shared_ptr<const HttpReply>;
  using Deliver = std::function<void(const Page&)>;
  // It must call its argument once, from any thread.
  using Render = std::function<void(HttpReplyCallback)>;

  SharedPage(boost::asio::io_context& loop, std::chrono::milliseconds pause, Render render)
      : loop_(loop),
        pause_(pause),
        render_(std::move(render)),
        pause_end_(loop, std::chrono::seconds(0)) {}

  // Calls `deliver` later.
  void Get(Deliver deliver);

 private:
  void RenderAfterPause();
  void OnRendered(const Page& page);

  boost::asio::io_context& loop_;
  const std::chrono::milliseconds pause_;
  const Render render_;
  boost::asio::steady_timer pause_end_;
  std::vector<Deliver> current_;  // arrived before the running rendering began
  std::vector<Deliver> next_;
};

}  // namespace quorate::http_api
