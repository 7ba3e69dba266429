// The memory of the clients through which a port reaches the cluster.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "src/memory/account.h"

namespace quorate::http_api {

// Copies share one account. Many callers use these clients, so it belongs to no connection.
class ClientMemory {
 public:
  // The state of a client, and the buffers of its usual connections.
  static constexpr std::size_t kClientBytes = 128 << 10;
  // The fractions of the port's memory up to which clients are added. The rest is for requests. A
  // further client is optional, and stops first. A scan cannot continue without one.
  static constexpr std::size_t kFirstClientDivisor = 5;
  static constexpr std::size_t kSpareClientDivisor = 8;
  static constexpr std::size_t kScanClientDivisor = 3;

  explicit ClientMemory(std::shared_ptr<memory::Account> account) : account_(std::move(account)) {}

  memory::Charge ChargeClient() const { return memory::Charge(account_, kClientBytes); }
  // Whether the port may keep the client of a further user. Clients in use are always charged.
  bool HasRoom() const {
    return account_->held() < account_->pool().limit(account_->port()) / kFirstClientDivisor;
  }
  // The same for a further client of a user that already has one.
  bool HasSpareRoom() const {
    return account_->held() < account_->pool().limit(account_->port()) / kSpareClientDivisor;
  }
  // The same for the clients of scans that wait for their readers.
  bool HasRoomForScans() const {
    return account_->held() < account_->pool().limit(account_->port()) / kScanClientDivisor;
  }

 private:
  std::shared_ptr<memory::Account> account_;
};

}  // namespace quorate::http_api
