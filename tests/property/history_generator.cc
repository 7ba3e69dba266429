// The generator's commands for history, range transactions and leases.
#include <algorithm>
#include <iterator>

#include "client/proto/limits.h"
#include "storage/state/commands/features.h"
#include "tests/property/command_generator.h"
#include "tests/property/model/digest_model.h"
#include "tests/property/model_record.h"

namespace quorate::property {

void CommandGenerator::FillHistoryOperation(wire::Command& command) {
  const std::uint64_t kind = Below(100);
  if (kind < (model_.history().status().enabled ? 4U : 20U)) {
    return Fill(*command.mutable_change_history());
  }
  if (kind < 60) return Fill(*command.mutable_range_transaction());
  if (kind < 62) return command.mutable_compact_history()->set_index(PastIndex());
  if (kind < 73) return Fill(*command.mutable_grant_lease());
  if (kind < 80) return command.mutable_keep_lease()->set_id(LeaseId());
  if (kind < 84) return command.mutable_revoke_lease()->set_id(LeaseId());
  if (kind < 90) {
    wire::ExpireLeases& expire = *command.mutable_expire_leases();
    for (std::uint64_t left = OneIn(2) ? 0 : Below(8); left > 0; --left) expire.add_id(LeaseId());
  } else {
    command.mutable_maintain_history();
  }
}

void CommandGenerator::Fill(wire::ChangeHistory& change) {
  const storage::HistoryStatus& status = model_.history().status();
  if (OneIn(5)) return change.set_disable(!OneIn(5));
  if (OneIn(30)) return;
  change.set_enable(status.enabled && !OneIn(4)
                        ? status.prefix
                        : OneOf<std::string>({"", "", "", "k", "k", "k1", "\xff"}));
  if (OneIn(30)) change.set_enable(std::string(wire::kMaxKeyBytes + Below(2), 'k'));
  if (!OneIn(4)) change.set_retention_us(Number(wire::kMinHistoryRetentionUs * (1 + Below(3))));
  if (OneIn(2)) change.set_max_bytes(Number(wire::kMinHistoryBytes << Below(3)));
}

// Some chosen ids are the next ones that the cluster would generate.
void CommandGenerator::Fill(wire::GrantLease& grant) {
  if (OneIn(3)) grant.set_id(Number(1 + Below(8)));
  if (OneIn(4)) grant.set_id((std::uint64_t{1} << 62) + index_ + 1 + Below(20));
  const std::uint64_t usual = wire::kMinLeaseTtlUs * (1 + Below(6));
  grant.set_ttl_us(OneIn(20) ? wire::kMaxLeaseTtlUs + Below(2) : Number(usual));
}

std::uint64_t CommandGenerator::LeaseId() {
  const auto& leases = model_.leases().all();
  if (leases.empty() || OneIn(10)) return Number(1 + Below(8));
  return std::next(leases.begin(), static_cast<std::ptrdiff_t>(Below(leases.size())))->first;
}

raft::Index CommandGenerator::PastIndex() {
  const raft::Index floor = std::min(model_.history().status().floor, index_ - 1);
  if (OneIn(5)) return Number(OneOf({floor - 1, floor, floor, index_ - 1, index_}));
  return index_ - 1 - Below(OneIn(2) ? index_ - floor : std::min<raft::Index>(index_ - floor, 8));
}

void CommandGenerator::Fill(wire::RangeTransaction& transaction) {
  if (OneIn(15)) return FillBlindPuts(transaction);
  if (OneIn(12)) return FillWritesOfOneKey(transaction);
  if (OneIn(12)) return FillUsesOfLongestValue(transaction);
  if (OneIn(15)) return FillUseOfTtls(transaction);
  if (OneIn(20)) {  // Few random branches delete enough to reach their limit.
    transaction.set_max_deleted_bytes(1 + Below(600));
    return Fill(*transaction.add_then()->mutable_delete_()->mutable_range());
  }
  if (!OneIn(25)) return FillBranches(transaction, 1);
  if (OneIn(3)) {
    wire::RangeTransaction* inner = &transaction;
    for (std::uint64_t left = wire::kMaxRangeTransactionDepth - Below(2); left > 0; --left) {
      inner = inner->add_then()->mutable_transaction();
    }
    return Fill(*inner->add_then()->mutable_put());
  }
  // Repeated reads of all keys reach the limits on parts, on visits and on the result.
  const bool counts = OneIn(2);
  const std::uint64_t parts =
      counts && OneIn(3) ? wire::kMaxRangeTransactionParts + Below(2) : 1 + Below(counts ? 100 : 8);
  for (std::uint64_t i = 0; i < parts; ++i) {
    wire::RangeRead& read = *transaction.add_then()->mutable_read();
    read.mutable_range()->set_last("");
    read.set_count_only(counts);
  }
}

void CommandGenerator::FillBlindPuts(wire::RangeTransaction& transaction) {
  transaction.set_blind(true);
  for (std::uint64_t left = Below(12); left > 0; --left) {
    wire::RangePut& put = *transaction.add_then()->mutable_put();
    if (OneIn(40)) Fill(put);
    put.set_key(Key());
    put.set_value(Value());
    if (OneIn(8)) put.set_ttl_us(Ttl());
  }
}

void CommandGenerator::FillWritesOfOneKey(wire::RangeTransaction& transaction) {
  const std::string key = KeyToUpdate();
  for (std::uint64_t left = 2 + Below(4); left > 0; --left) {
    wire::RangeOperation& part = *transaction.add_then();
    if (OneIn(2)) {
      Fill(*part.mutable_put());
      part.mutable_put()->set_key(key);
      continue;
    }
    if (OneIn(2)) part.mutable_delete_()->set_return_previous(OneIn(2));
    wire::KeyRange& range = part.has_delete_() ? *part.mutable_delete_()->mutable_range()
                                               : *part.mutable_read()->mutable_range();
    range.set_first(key);
    if (OneIn(3)) range.set_last(key + '\xff');
  }
}

// These visit more bytes than the limit allows a transaction with ranges or with more parts.
void CommandGenerator::FillUsesOfLongestValue(wire::RangeTransaction& transaction) {
  const auto longest = std::ranges::max_element(
      model_.keys(), {}, [](const auto& one) { return one.second.value->size(); });
  if (longest == model_.keys().end()) return;
  for (std::uint64_t left = wire::kMaxTransactionParts + Below(2); left > 0; --left) {
    wire::RangeCompare& compare = *transaction.add_compare();
    compare.mutable_range()->set_first(longest->first);
    compare.set_mod_index(longest->second.head.mod_index);
  }
}

// The commit of a transaction that has used TTLs. Half of them have read some before a touch.
void CommandGenerator::FillUseOfTtls(wire::RangeTransaction& transaction) {
  wire::RangeTransaction& commit =
      OneIn(10) ? *transaction.add_then()->mutable_transaction() : transaction;
  wire::RangeCompare& compare = *commit.add_compare();
  Fill(*compare.mutable_range());
  const bool outdated = OneIn(2);
  std::uint64_t digest = 0;
  for (const auto& [key, record] : model_.keys()) {
    if (!InRange(compare.range(), key)) continue;
    storage::RecordHead head = record.head;
    if (outdated && OneIn(2)) head.deadline_us = head.deadline_us == 0 ? 1 : 0;
    digest = DigestWith(digest, head);
  }
  compare.set_digest(digest);
  if (OneIn(10)) compare.set_relation(static_cast<wire::Compare::Relation>(Below(6)));
  Fill(*commit.add_then()->mutable_put());
}

void CommandGenerator::FillBranches(wire::RangeTransaction& transaction, int depth) {
  transaction.set_blind(OneIn(200));
  if (OneIn(depth == 1 ? 12 : 200)) transaction.set_max_deleted_bytes(1 + Below(600));
  for (std::uint64_t left = Below(3); left > 0; --left) Fill(*transaction.add_compare());
  for (std::uint64_t left = Below(depth == 1 ? 7 : 4); left > 0; --left) {
    wire::RangeOperation& part = OneIn(2) ? *transaction.add_otherwise() : *transaction.add_then();
    const std::uint64_t kind = Below(200);
    if (kind < 80) {
      Fill(*part.mutable_put());
    } else if (kind < 100) {
      Fill(*part.mutable_delete_()->mutable_range());
      part.mutable_delete_()->set_return_previous(OneIn(2));
    } else if (kind < 125 && depth < 3) {
      FillBranches(*part.mutable_transaction(), depth + 1);
    } else if (kind < 199) {
      Fill(*part.mutable_read());
    }  // else the operation is empty
  }
}

void CommandGenerator::Fill(wire::KeyRange& range) {
  if (OneIn(4)) {
    range = PrefixRange(OneIn(2) ? model_.history().status().prefix : "k1");
    return;
  }
  range.set_first(Key());
  if (OneIn(2)) range.set_last(OneIn(6) ? "" : Key() + std::string(OneIn(4) ? Below(3) : 0, '\0'));
}

void CommandGenerator::Fill(wire::RangeCompare& compare) {
  Fill(*compare.mutable_range());
  const auto found = model_.keys().lower_bound(compare.range().first());
  const bool exists = found != model_.keys().end();
  const storage::RecordHead head = exists ? found->second.head : storage::RecordHead();
  const std::uint64_t target = Below(100);
  if (target < 30) {
    compare.set_unchanged_since(PastIndex());
    if (!OneIn(50)) return;
  } else if (target < 45 && UsesRangeUpdates()) {
    compare.set_number(static_cast<std::int64_t>(Number(Below(4))));
  } else if (target < 42) {
    compare.set_mod_index(Number(head.mod_index));
  } else if (target < 54) {
    compare.set_create_index(Number(head.create_index));
  } else if (target < 66) {
    compare.set_version(Number(head.version));
  } else if (target < 76) {
    compare.set_lease(Number(head.lease));
  } else if (target < 88) {
    compare.set_value(exists && OneIn(2) ? *found->second.value : Value());
    compare.set_or_absent(UsesRangeUpdates());
  } else if (target < 99) {
    compare.set_count(Number(Below(4)));
  }
  compare.set_relation(static_cast<wire::Compare::Relation>(OneIn(100) ? 6 : Below(6)));
}

bool CommandGenerator::UsesRangeUpdates() {
  return OneIn(model_.feature_version() >= storage::feature::kRangeUpdates ? 3 : 50);
}

void CommandGenerator::Fill(wire::RangePut& put) {
  put.set_key(OneIn(3) ? KeyToUpdate() : Key());
  put.set_return_previous(OneIn(3));
  if (UsesRangeUpdates()) {
    if (OneIn(2)) put.set_key("k1");  // so that several operations meet
    put.set_update(static_cast<wire::RangePut::Update>(OneIn(100) ? 4 : Below(4)));
    const wire::RangePut::Update update = put.update();
    if (update == wire::RangePut::NONE) OneIn(3) ? put.set_attach(true) : put.set_keep_expiry(true);
    if (update == wire::RangePut::NONE || update == wire::RangePut::APPEND) put.set_value(Value());
    if (update == wire::RangePut::INCREMENT) put.set_by(static_cast<std::int64_t>(Number(1)));
    if (update == wire::RangePut::TOUCH && !OneIn(3)) put.set_ttl_us(Ttl());
    if (!OneIn(20)) return;
  }
  put.set_keep_value(OneIn(10));
  if (!put.keep_value() || OneIn(10)) put.set_value(Value());
  if (OneIn(100)) put.set_value(std::string(wire::kMaxStoredValueBytes - Below(2) * 8'192, 'r'));
  const std::uint64_t lifetime = Below(50);
  if (lifetime < 12) put.set_lease(LeaseId());
  if (lifetime >= 11 && lifetime < 16) put.set_keep_lease(true);
  if (lifetime >= 15 && lifetime < 22) put.set_ttl_us(Ttl());
}

void CommandGenerator::Fill(wire::RangeRead& read) {
  Fill(*read.mutable_range());
  if (OneIn(2)) read.set_limit(Number(1 + Below(4)));
  read.set_keys_only(OneIn(3));
  read.set_count_only(OneIn(8));
  read.set_sort_by(static_cast<wire::RangeRead::SortBy>(OneIn(100) ? 5 : Below(5)));
  read.set_descending(OneIn(2));
  const auto bound = [this] { return OneIn(6) ? Number(index_ - Below(index_) % 100) : 0; };
  read.set_min_mod_index(bound());
  read.set_max_mod_index(bound());
  read.set_min_create_index(bound());
  read.set_max_create_index(bound());
  if (OneIn(3)) read.set_as_of(PastIndex());
}

}  // namespace quorate::property
