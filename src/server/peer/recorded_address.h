// Decides whether reaching a member at another address shows that its recorded one is outdated.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <memory>
#include <optional>
#include <utility>

#include "client/common/address.h"
#include "client/common/dns_lookup.h"
#include "raft/types.h"

namespace quorate::server {

// For the thread of `loop`, which must outlive it.
class RecordedAddress {
 public:
  explicit RecordedAddress(boost::asio::any_io_executor loop) : loop_(std::move(loop)) {}
  ~RecordedAddress() { CancelLookup(); }
  RecordedAddress(const RecordedAddress&) = delete;
  RecordedAddress& operator=(const RecordedAddress&) = delete;

  // False if `recorded` leads to `reached`, or if `reached` is a tunnel on this machine, which
  // other nodes cannot use. A name is resolved in the background, and the result is false until
  // the first lookup has ended.
  bool IsReplacedBy(const HostPort& recorded, const boost::asio::ip::tcp::endpoint& reached,
                    raft::Time now);

 private:
  void Resolve(raft::Time now);
  void CancelLookup();

  const boost::asio::any_io_executor loop_;
  HostPort recorded_;
  std::optional<DnsLookup::Endpoints> endpoints_;  // of `recorded_`; empty if the name has none
  std::shared_ptr<DnsLookup> lookup_;              // set while it runs
  raft::Time next_lookup_{};
};

}  // namespace quorate::server
