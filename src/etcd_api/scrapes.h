// Serves /metrics. It needs no user, no quorum and no history.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string>

#include "src/etcd_api/rpc/node.h"
#include "src/etcd_api/rpc/shared_read.h"
#include "src/http_api/message.h"
#include "src/http_api/sharing/lanes.h"

namespace quorate::etcd_api {

// Each scrape gets a page that was rendered after it arrived. Rendering occupies the node's event
// loop, so scrapes share pages, and a pause follows each page. Sending occupies the port's thread,
// so the replies take turns, with a shorter pause.
class Scrapes {
 public:
  Scrapes(const Node& node, const http_api::Lanes& lanes);

  void Serve(const HttpRequest& request, HttpReplyCallback respond);

 private:
  using Page = std::shared_ptr<const std::string>;

  void Enqueue(const Sender& sender, const HttpReplyCallback& respond);
  void Reply(const Sender& sender, const HttpReplyCallback& respond) const;
  void Render(SharedRead<Page>::Done done);

  const Node& node_;
  const http_api::Lanes& lanes_;
  boost::asio::steady_timer pause_;
  SharedRead<Page> page_;
  Page latest_;
  const std::shared_ptr<http_api::FairQueue> replies_;
};

}  // namespace quorate::etcd_api
