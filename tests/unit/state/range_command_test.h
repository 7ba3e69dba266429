// Builders and a fixture for the tests of range transactions and leases.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "client/proto/limits.h"
#include "storage/state/commands/features.h"
#include "storage/state/history/read_history.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::range_commands {

using Names = std::vector<std::string>;
using Operations = std::vector<wire::RangeOperation>;

inline constexpr std::uint64_t kSecond = 1'000'000;

inline wire::KeyRange Key(const std::string& key) {
  wire::KeyRange range;
  range.set_first(key);
  return range;
}

inline wire::KeyRange Between(const std::string& first, const std::string& last) {
  wire::KeyRange range = Key(first);
  range.set_last(last);
  return range;
}

inline wire::KeyRange Under(const std::string& prefix) {
  return Between(prefix, PrefixEnd(prefix));
}

inline wire::RangeOperation PutOp(const std::string& key, const std::string& value = "",
                                  std::uint64_t lease = 0) {
  wire::RangeOperation operation;
  operation.mutable_put()->set_key(key);
  operation.mutable_put()->set_value(value);
  operation.mutable_put()->set_lease(lease);
  return operation;
}

inline wire::RangeOperation DeleteOp(const wire::KeyRange& range, bool return_previous = false) {
  wire::RangeOperation operation;
  *operation.mutable_delete_()->mutable_range() = range;
  operation.mutable_delete_()->set_return_previous(return_previous);
  return operation;
}

inline wire::RangeOperation ReadOp(const wire::KeyRange& range, raft::Index as_of = 0) {
  wire::RangeOperation operation;
  *operation.mutable_read()->mutable_range() = range;
  operation.mutable_read()->set_as_of(as_of);
  return operation;
}

// `target` is a setter such as &wire::RangeCompare::set_count.
inline wire::RangeCompare Compared(const wire::KeyRange& range,
                                   void (wire::RangeCompare::*target)(std::uint64_t),
                                   std::uint64_t number,
                                   wire::Compare::Relation relation = wire::Compare::EQUAL) {
  wire::RangeCompare compare;
  *compare.mutable_range() = range;
  compare.set_relation(relation);
  (compare.*target)(number);
  return compare;
}

inline wire::RangeCompare CountIs(const wire::KeyRange& range, std::uint64_t count) {
  return Compared(range, &wire::RangeCompare::set_count, count);
}

inline wire::RangeCompare Unchanged(const wire::KeyRange& range, raft::Index since) {
  return Compared(range, &wire::RangeCompare::set_unchanged_since, since);
}

inline wire::Command If(const std::vector<wire::RangeCompare>& compare, const Operations& then = {},
                        const Operations& otherwise = {}) {
  wire::Command command;
  wire::RangeTransaction& transaction = *command.mutable_range_transaction();
  transaction.mutable_compare()->Add(compare.begin(), compare.end());
  transaction.mutable_then()->Add(then.begin(), then.end());
  transaction.mutable_otherwise()->Add(otherwise.begin(), otherwise.end());
  return command;
}

inline wire::Command Do(const Operations& operations) {
  return If({}, operations);
}

inline wire::Command Blind(const Operations& puts) {
  wire::Command command = Do(puts);
  command.mutable_range_transaction()->set_blind(true);
  return command;
}

inline wire::RangeOperation Nested(const wire::Command& command) {
  wire::RangeOperation operation;
  *operation.mutable_transaction() = command.range_transaction();
  return operation;
}

inline wire::Command GrantCommand(std::uint64_t id, std::uint64_t ttl_us = 10 * kSecond) {
  wire::Command command;
  command.mutable_grant_lease()->set_id(id);
  command.mutable_grant_lease()->set_ttl_us(ttl_us);
  return command;
}

inline wire::Command By(const std::string& user, wire::Command command) {
  command.set_user(user);
  return command;
}

inline wire::Command At(std::uint64_t stamp_us, wire::Command command) {
  command.set_stamp_us(stamp_us);
  return command;
}

inline wire::Command InSession(std::uint64_t id, std::uint64_t seq, wire::Command command) {
  command.mutable_session()->set_id(id);
  command.mutable_session()->set_seq(seq);
  return command;
}

inline wire::Command HistoryOnCommand(const std::string& prefix) {
  wire::Command command;
  command.mutable_change_history()->set_enable(prefix);
  return command;
}

// Enables access control. "root" administers, "a" and "b" read and write the keys that begin with
// their name, "both" those of both, "blind" only writes those of "a", and "reader" reads all keys.
inline wire::Command AccessOnCommand() {
  wire::Command command;
  wire::ChangeAccess& change = *command.mutable_change_access();
  change.set_enforced(true);
  const auto add = [&](const std::string& name, const Names& prefixes, bool read, bool write) {
    wire::User& user = *change.add_users();
    user.set_name(name);
    user.add_roles(name);
    wire::Role& role = *change.add_roles();
    role.set_name(name);
    role.set_administers(name == "root");
    for (const std::string& prefix : prefixes) {
      wire::Grant& grant = *role.add_grants();
      grant.set_prefix(prefix);
      grant.set_read(read);
      grant.set_write(write);
    }
  };
  add("root", {}, /*read=*/false, /*write=*/false);
  add("a", {"a"}, /*read=*/true, /*write=*/true);
  add("b", {"b"}, /*read=*/true, /*write=*/true);
  add("both", {"b", "a/1", "a"}, /*read=*/true, /*write=*/true);
  add("blind", {"a"}, /*read=*/false, /*write=*/true);
  add("reader", {""}, /*read=*/true, /*write=*/false);
  return command;
}

inline Names KeysOf(const wire::RangeOperationResult& result) {
  Names keys;
  for (const wire::ScanPage::Item& item : result.items()) keys.push_back(item.key());
  return keys;
}

class RangeCommandTest : public CommandTest {
 protected:
  void SetUp() override {
    CommandTest::SetUp();
    SetFeatureVersion(feature::kHistory);
  }

  // Applies a command that must succeed, and returns its index.
  raft::Index Must(const wire::Command& command) {
    const Applied applied = Apply(command);
    EXPECT_EQ(applied.outcome, Outcome::kDone) << "at index " << applied.index;
    return applied.index;
  }
  wire::RangeTransactionResult Transact(const wire::Command& command) {
    const Applied applied = Apply(command);
    EXPECT_EQ(applied.outcome, Outcome::kDone) << "at index " << applied.index;
    return ResultOf(applied).range_transaction();
  }
  bool Holds(const wire::RangeCompare& compare) { return Transact(If({compare})).succeeded(); }
  // Puts `count` keys that begin with `prefix`.
  void Fill(const std::string& prefix, std::size_t count, std::uint64_t lease = 0) {
    for (std::size_t done = 0; done < count;) {
      wire::Command command;
      wire::RangeTransaction& transaction = *command.mutable_range_transaction();
      for (std::size_t i = 0; i < wire::kMaxRangeTransactionParts && done < count; ++i) {
        wire::RangePut& put = *transaction.add_then()->mutable_put();
        put.set_key(prefix + std::to_string(1'000'000 + done++));
        put.set_lease(lease);
      }
      Must(command);
    }
  }

  Names AllKeys() { return db_->View()->Keys("", "", 100).value(); }
  std::size_t CountRows(const std::string& prefix) {
    return db_->View()->RowNames(prefix, PrefixEnd(prefix), 100).value().size();
  }
  RecordHead HeadOf(const std::string& key) {
    return db_->View()->Get(key).value().value_or(Record());
  }
  // The keys with history that the entry changed, in the order of its events.
  Names ChangesAt(raft::Index index) {
    Names keys;
    const auto add = [&](ChangePosition at, std::string_view key) {
      if (at.index == index) keys.emplace_back(key);
      return at.index == index;
    };
    EXPECT_TRUE(ForEachChange(*db_->View(), {index}, add));
    return keys;
  }
};

}  // namespace quorate::storage::range_commands
