// Serves /metrics. It needs no user, no quorum and no history.
#pragma once

#include <memory>

#include "src/etcd_api/rpc/node.h"
#include "src/http_api/message/message.h"
#include "src/http_api/sharing/lanes.h"
#include "src/http_api/sharing/shared_page.h"

namespace quorate::etcd_api {

// Scrapes share their pages. Sending occupies the port's thread, so the replies take turns, with a
// short pause.
class Scrapes {
 public:
  Scrapes(const Node& node, const http_api::Lanes& lanes);

  void Serve(const HttpRequest& request, HttpReplyCallback respond);

 private:
  void Enqueue(const Sender& sender, const HttpReplyCallback& respond);
  void Reply(const Sender& sender, const HttpReplyCallback& respond) const;

  const Node& node_;
  const http_api::Lanes& lanes_;
  http_api::SharedPage<HttpReply> page_;
  std::shared_ptr<const HttpReply> latest_;
  const std::shared_ptr<http_api::CallWindow> replies_;
};

}  // namespace quorate::etcd_api
