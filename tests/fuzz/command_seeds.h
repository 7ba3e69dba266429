// Seeds for the commands of history, range transactions and leases.
#pragma once

#include <string>
#include <vector>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"

namespace quorate::fuzz {

inline void FillSeedTransaction(wire::RangeTransaction& transaction) {
  wire::KeyRange range;
  range.set_first("k");
  range.set_last("l");
  wire::RangeCompare& unchanged = *transaction.add_compare();
  *unchanged.mutable_range() = range;
  unchanged.set_unchanged_since(4);
  wire::RangePut& put = *transaction.add_then()->mutable_put();
  put.set_key("k1");
  put.set_value("new");
  put.set_keep_lease(true);
  put.set_return_previous(true);
  wire::RangeTransaction& nested = *transaction.add_then()->mutable_transaction();
  wire::RangeCompare& version = *nested.add_compare();
  version.mutable_range()->set_first("k1");
  version.set_relation(wire::Compare::GREATER);
  version.set_version(0);
  wire::RangeDelete& deletion = *nested.add_then()->mutable_delete_();
  deletion.mutable_range()->set_first("k2");
  deletion.mutable_range()->set_last("k9");
  wire::RangeRead& read = *transaction.add_then()->mutable_read();
  *read.mutable_range() = range;
  read.set_sort_by(wire::RangeRead::MOD_INDEX);
  read.set_descending(true);
  read.set_limit(1);
  *transaction.add_otherwise()->mutable_read() = read;
  transaction.mutable_otherwise(0)->mutable_read()->set_as_of(3);
}

// All of them succeed if they are the first entries of a log. Each is shorter than 256 bytes.
inline std::vector<wire::Command> HistoryCommands() {
  std::vector<wire::Command> commands;
  const auto add = [&commands]() -> wire::Command& {
    const std::uint64_t stamp_us = commands.size() * wire::kMinLeaseTtlUs / 2;
    commands.emplace_back().set_stamp_us(stamp_us);
    return commands.back();
  };
  const auto grant = [&add](std::uint64_t id) {
    wire::GrantLease& lease = *add().mutable_grant_lease();
    lease.set_id(id);
    lease.set_ttl_us(wire::kMinLeaseTtlUs);
  };
  const auto put = [&add](const std::string& key, std::uint64_t lease) {
    wire::Put& write = *add().mutable_put();
    write.set_key(key);
    write.set_value("value");
    write.set_lease(lease);
  };
  wire::ChangeHistory& enable = *add().mutable_change_history();
  enable.set_enable("k");
  enable.set_retention_us(3 * wire::kMinHistoryRetentionUs);
  enable.set_max_bytes(wire::kMinHistoryBytes);
  grant(7);
  put("k1", 7);
  put(std::string("k2\0", 3), 0);
  FillSeedTransaction(*add().mutable_range_transaction());
  add().mutable_maintain_history();
  add().mutable_keep_lease()->set_id(7);
  grant(8);
  put("k3", 8);
  wire::Command& limited = add();
  limited.mutable_delete_()->set_key("k3");
  limited.mutable_delete_()->set_return_previous(true);
  limited.set_max_result_bytes(100);
  add().mutable_compact_history()->set_index(4);
  for (const std::uint32_t allowance : {8, 100}) {  // the first is deferred
    wire::Command& revoke = add();
    revoke.mutable_revoke_lease()->set_id(8);
    revoke.set_allowance(allowance);
    revoke.set_chain(1);
    revoke.set_starts_chain(true);
    revoke.set_in_run(true);
    revoke.set_budget(allowance);
  }
  wire::Expire::Key& named = *add().mutable_expire()->add_keys();
  named.set_key("k1");
  named.set_deadline_us(1);
  add().mutable_expire_leases()->add_id(8);
  add().mutable_expire_leases();
  add().mutable_maintain_history();
  add().mutable_change_history()->set_disable(true);
  return commands;
}

}  // namespace quorate::fuzz
