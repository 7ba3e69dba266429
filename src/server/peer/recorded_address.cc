#include "src/server/peer/recorded_address.h"

#include <algorithm>
#include <chrono>

namespace quorate::server {
namespace {

// A name may change at any time, but a difference can last for months without being urgent.
constexpr std::chrono::seconds kRecordedLookupInterval{10};

bool IsLoopbackEndpoint(const boost::asio::ip::tcp::endpoint& endpoint) {
  return endpoint.address().is_loopback();
}

}  // namespace

bool RecordedAddress::IsReplacedBy(const HostPort& recorded,
                                   const boost::asio::ip::tcp::endpoint& reached, raft::Time now) {
  if (std::exchange(recorded_, recorded) != recorded) {
    endpoints_.reset();
    Resolve(now);
  } else if (lookup_ == nullptr && now >= next_lookup_) {
    Resolve(now);
  }
  if (!endpoints_ || std::ranges::count(*endpoints_, reached) > 0) return false;
  const bool elsewhere =
      !endpoints_->empty() && std::ranges::none_of(*endpoints_, IsLoopbackEndpoint);
  return !(elsewhere && IsLoopbackEndpoint(reached));
}

void RecordedAddress::Resolve(raft::Time now) {
  CancelLookup();
  next_lookup_ = now + kRecordedLookupInterval;
  boost::system::error_code not_numeric;
  const auto numeric = boost::asio::ip::make_address(recorded_.host, not_numeric);
  if (!not_numeric) {
    endpoints_ = DnsLookup::Endpoints{{numeric, recorded_.port}};
    return;
  }
  lookup_ = std::make_shared<DnsLookup>(loop_);
  lookup_->Start(recorded_, [this](boost::system::error_code, DnsLookup::Endpoints found) {
    lookup_ = nullptr;
    endpoints_ = std::move(found);
  });
}

void RecordedAddress::CancelLookup() {
  if (lookup_ != nullptr) std::exchange(lookup_, nullptr)->Cancel();
}

}  // namespace quorate::server
