// Serves /metrics. It needs no user, no quorum and no history.
#pragma once

#include <memory>

#include "src/etcd_api/rpc/node.h"
#include "src/gateway/message/message.h"
#include "src/gateway/sharing/lanes.h"
#include "src/gateway/sharing/shared_page.h"

namespace quorate::etcd_api {

// Scrapes share their pages. Sending occupies the port's thread, so the replies take turns, with a
// short pause.
class Scrapes {
 public:
  Scrapes(const Node& node, const gateway::Lanes& lanes);

  void Serve(const HttpRequest& request, HttpReplyCallback respond);

 private:
  void Enqueue(const Sender& sender, const HttpReplyCallback& respond);
  void Reply(const Sender& sender, const HttpReplyCallback& respond) const;

  const Node& node_;
  const gateway::Lanes& lanes_;
  gateway::SharedPage<HttpReply> page_;
  std::shared_ptr<const HttpReply> latest_;
  const std::shared_ptr<gateway::CallWindow> replies_;
};

}  // namespace quorate::etcd_api
