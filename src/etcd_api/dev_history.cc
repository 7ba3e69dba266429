#include "src/etcd_api/dev_history.h"

#include <utility>

namespace quorate::etcd_api {

DevHistory::DevHistory(boost::asio::io_context& loop, const MemberOptions& client_options,
                       Done done)
    : done_(std::move(done)), client_(loop, client_options) {
  client_.AsyncEnableHistory({}, [this](const Result<HistoryReply>& reply) { OnReply(reply); });
}

void DevHistory::OnReply(const Result<HistoryReply>& reply) {
  client_.Close();
  done_(reply ? Validation<>() : std::unexpected(reply.error().detail));
}

}  // namespace quorate::etcd_api
