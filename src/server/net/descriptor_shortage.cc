#include "src/server/net/descriptor_shortage.h"

#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <utility>

#include "src/server/util/logger.h"
#include "storage/state/env/table_descriptors.h"

namespace quorate::server {

void TakeBorrowedDescriptor(boost::asio::ip::tcp::socket& socket, boost::asio::ip::tcp protocol) {
  if (!storage::TableDescriptors::OfProcess().MakeRoomFor(socket.native_handle())) return;
  const int lowest = ::fcntl(socket.native_handle(), F_DUPFD_CLOEXEC, 0);
  if (lowest < 0) return;
  boost::asio::ip::tcp::socket moved(socket.get_executor());
  boost::system::error_code error;
  moved.assign(protocol, lowest, error);
  if (error) {
    ::close(lowest);
    return;
  }
  // Closing alone would leave a duplicated descriptor registered with epoll.
  ::close(socket.release(error));
  socket = std::move(moved);
}

void TableShortageWarning::Check(raft::Time now, const Logger& log) {
  const std::uint64_t shortages = storage::TableDescriptors::OfProcess().shortages();
  const std::uint64_t extra_opens = shortages - std::exchange(seen_, shortages);
  if (extra_opens == 0 || now < silent_until_) return;
  log.Warn(
      "not all tables of the database can stay open, which slows reads: raise the open file limit "
      "(ulimit -Hn, LimitNOFILE=), or --memory for larger tables",
      {{"extra_opens", extra_opens}});
  silent_until_ = now + std::chrono::hours(1);
}

}  // namespace quorate::server
