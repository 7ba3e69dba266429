// The memory of the clients through which a port reaches the cluster.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "src/memory/account.h"

namespace quorate::gateway {

// Copies share one account. Many callers use these clients, so it belongs to no connection. The
// budgets also cover the other accounts of its user, which are those of the port's other threads.
class ClientMemory {
 public:
  // The state of a client, and the buffers of its usual connections.
  static constexpr std::size_t kClientBytes = 128 << 10;

  explicit ClientMemory(std::shared_ptr<memory::Account> account) : account_(std::move(account)) {}

  memory::Charge ChargeClient() const { return memory::Charge(account_, kClientBytes); }
  // Whether the port may keep the client of a further user. Clients in use are always charged.
  bool HasRoom() const { return IsWithin(memory::Budget::kFirstClients); }
  // The same for a further client of a user that already has one.
  bool HasSpareRoom() const { return IsWithin(memory::Budget::kSpareClients); }
  // The same for the clients of scans that wait for their readers.
  bool HasRoomForScans() const { return IsWithin(memory::Budget::kScanClients); }

 private:
  bool IsWithin(memory::Budget budget) const {
    return std::max(account_->held(), account_->held_by_user()) < account_->BudgetFor(budget);
  }

  std::shared_ptr<memory::Account> account_;
};

}  // namespace quorate::gateway
