// Direct access to this node's own data. The client library cannot read keys, leases and users at
// one revision, so the server implements these interfaces. All methods may wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "base/file_system.h"
#include "base/result.h"
#include "base/sorter.h"

namespace quorate::wire {
class Access;
}

namespace quorate::etcd_api {

// The texts are valid only during a visitor's call.
struct StoreKey {
  std::string_view key;  // without the history prefix, and never empty
  std::string_view value;
  std::uint64_t create_revision = 0;
  std::uint64_t mod_revision = 0;
  std::uint64_t version = 0;
  std::uint64_t lease = 0;
  std::optional<std::uint64_t> remaining_ttl_us;
  bool has_session = false;
};

struct StoreLease {
  std::uint64_t id = 0;
  std::uint64_t ttl_us = 0;
  bool ended = false;  // its keys are being deleted
};

// The state at one revision, which later writes and compactions do not change. It keeps memory and
// disk space in use, so it must not wait for a client.
class StoreView {
 public:
  // An error ends the iteration, which returns it.
  template <typename Item>
  using Visitor = std::function<storage::Status(const Item&)>;

  virtual ~StoreView() = default;

  virtual std::uint64_t revision() const = 0;
  virtual std::uint64_t term() const = 0;
  virtual std::string_view prefix() const = 0;
  virtual std::uint64_t floor() const = 0;
  virtual bool IsCompacted(std::uint64_t revision) const = 0;
  // Both are true for everybody while access control is off.
  virtual bool IsAdministrator(std::string_view user) const = 0;
  virtual bool MayBackUp(std::string_view user) const = 0;

  // False if the store has other keys than those of ForEachKey(), or if they cannot be read. Keys
  // of sessions do not count, because no backup restores them.
  virtual bool CoversAllKeys() const = 0;
  // In key order. `revision` must be neither compacted nor in the future.
  virtual storage::Status ForEachKey(std::uint64_t revision,
                                     const Visitor<StoreKey>& visit) const = 0;
  // Visits the keys that revision() itself deleted.
  virtual storage::Status ForEachDeletion(const Visitor<std::string_view>& visit) const = 0;
  // In the order of their IDs.
  virtual storage::Status ForEachLease(const Visitor<StoreLease>& visit) const = 0;
  // All users, with their password hashes, and all roles.
  virtual wire::Access ReadAccess() const = 0;
};

using storage::Scratch;

// Thread-safe.
class Store : public Scratch {
 public:
  // Fails with kExpired if history is off, or if the state is older than `min_revision`.
  virtual storage::Result<std::unique_ptr<StoreView>> OpenView(std::uint64_t min_revision) = 0;
};

}  // namespace quorate::etcd_api
