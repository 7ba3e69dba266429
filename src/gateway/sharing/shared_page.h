// Lets many requests share one rendering of a page that occupies the node's event loop.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace quorate::gateway {

// Each request gets a page that was rendered after it arrived, and a pause follows each rendering.
// Used only on the thread that runs `loop`, which must not run after this object's destruction.
template <typename Content>
class SharedPage {
 public:
  using Page = std::shared_ptr<const Content>;
  using Deliver = std::function<void(const Page&)>;
  // It must call its argument once, from any thread.
  using Render = std::function<void(std::function<void(Content)>)>;

  SharedPage(boost::asio::io_context& loop, std::chrono::milliseconds pause, Render render)
      : loop_(loop),
        pause_(pause),
        render_(std::move(render)),
        pause_end_(loop, std::chrono::seconds(0)) {}

  // Calls `deliver` later.
  void Get(Deliver deliver) {
    const bool idle = current_.empty() && next_.empty();
    next_.push_back(std::move(deliver));
    if (idle) RenderAfterPause();
  }

 private:
  void RenderAfterPause() {
    pause_end_.async_wait([this](const boost::system::error_code& error) {
      if (error) return;
      current_ = std::exchange(next_, {});
      render_([this, &loop = loop_](Content content) {
        const Page page = std::make_shared<const Content>(std::move(content));
        boost::asio::post(loop, [this, page] { OnRendered(page); });
      });
    });
  }

  void OnRendered(const Page& page) {
    const std::vector<Deliver> served = std::exchange(current_, {});
    pause_end_.expires_after(pause_);
    if (!next_.empty()) RenderAfterPause();
    for (const Deliver& deliver : served) deliver(page);
  }

  boost::asio::io_context& loop_;
  const std::chrono::milliseconds pause_;
  const Render render_;
  boost::asio::steady_timer pause_end_;
  std::vector<Deliver> current_;  // arrived before the running rendering began
  std::vector<Deliver> next_;
};

}  // namespace quorate::gateway
