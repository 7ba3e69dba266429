// Switches history on for `quorated --dev`, because the etcd API and Transact() need it.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>

#include "client/common/validation.h"
#include "client/member_client.h"

namespace quorate::etcd_api {

// Used only on the thread that runs `loop`.
class DevHistory {
 public:
  // The error says why history cannot be switched on.
  using Done = std::function<void(const Validation<>&)>;

  DevHistory(boost::asio::io_context& loop, const MemberOptions& client_options, Done done);

 private:
  void OnReply(const Result<HistoryReply>& reply);

  const Done done_;
  MemberClient client_;
};

}  // namespace quorate::etcd_api
