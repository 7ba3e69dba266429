// Handles the competition of connections and tables for file descriptors.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <cstdint>

#include "raft/types.h"

namespace quorate::server {

class Logger;

// Moves a new socket to a descriptor that a table had borrowed, if no other low one was free.
// Tables would otherwise borrow it again, and later sockets would reach the listeners' limits.
void TakeBorrowedDescriptor(boost::asio::ip::tcp::socket& socket, boost::asio::ip::tcp protocol);

// Warns, at most once an hour, that tables cannot stay open.
class TableShortageWarning {
 public:
  void Check(raft::Time now, const Logger& log);

 private:
  std::uint64_t seen_ = 0;  // at the last check, so that a shortage that has ended is not reported
  raft::Time silent_until_{0};
};

}  // namespace quorate::server
