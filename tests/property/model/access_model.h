// Users, roles and permissions, written from the manual and without the product's code.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/proto/wire.pb.h"
#include "storage/state/state_machine.h"

namespace quorate::property {

struct AccessModel {
  raft::Index index = 0;  // the log index of the last change, or 0
  bool enforced = false;
  std::map<std::string, wire::User> users;
  std::map<std::string, wire::Role> roles;

  bool IsAdministrator(const std::string& user) const;
  bool May(const std::string& user, bool write, const wire::KeyRange& range) const;
  bool MayWriteSomething(const std::string& user) const;
  bool MayReadSomething(const std::string& user) const;
  // The rules that depend on a lease or on the history's prefix are not included.
  bool Permits(const wire::Command& command) const;
  // Only this uses the product's code, which defines the hash.
  std::uint64_t BasisOf(const wire::ChangeAccess& change) const;
  // Executes the change, and sets `outcome`, `have` and `result` in `answer`.
  void Change(const wire::ChangeAccess& change, std::uint32_t feature_version,
              storage::Applied& answer);
};

}  // namespace quorate::property
