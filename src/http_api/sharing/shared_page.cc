#include "src/http_api/sharing/shared_page.h"

#include <boost/asio/post.hpp>

namespace quorate::http_api {

void SharedPage::Get(Deliver deliver) {
  const bool idle = current_.empty() && next_.empty();
  next_.push_back(std::move(deliver));
  if (idle) RenderAfterPause();
}

void SharedPage::RenderAfterPause() {
  pause_end_.async_wait([this](const boost::system::error_code& error) {
    if (error) return;
    current_ = std::exchange(next_, {});
    render_([this, &loop = loop_](HttpReply reply) {
      const Page page = std::make_shared<const HttpReply>(std::move(reply));
      boost::asio::post(loop, [this, page] { OnRendered(page); });
    });
  });
}

void SharedPage::OnRendered(const Page& page) {
  const std::vector<Deliver> served = std::exchange(current_, {});
  pause_end_.expires_after(pause_);
  if (!next_.empty()) RenderAfterPause();
  for (const Deliver& deliver : served) deliver(page);
}

}  // namespace quorate::http_api
