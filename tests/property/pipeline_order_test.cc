// A connection's random writes have the same results in the order in which they were sent, and in
// the order in which a NoticeGate lets them through. Each keeps its index in both.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <numeric>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "src/server/global/notice_gate.h"
#include "storage/state/commands/execute.h"
#include "storage/state/global/written_keys.h"
#include "storage/state/stored_record.h"
#include "tests/sim/state/model_keys.h"

namespace quorate::property::pipeline_order_test {
namespace {

using Commands = std::vector<wire::Command>;
using Order = std::vector<std::size_t>;

constexpr std::uint64_t kSeeds = 1'000;
constexpr std::size_t kCommands = 40;
constexpr std::uint64_t kSessions = 3;  // the first one is ordered
constexpr std::uint64_t kTtlUs = 60'000'000;

class Generator {
 public:
  explicit Generator(std::uint64_t seed) : random_(seed) {}

  Commands Pipeline() {
    Commands commands(kCommands);
    for (std::size_t i = 0; i < kCommands; ++i) {
      commands[i].set_user("alice");
      i < kSessions ? commands[i].mutable_open_session()->set_ttl_us(kTtlUs) : Fill(commands[i]);
    }
    return commands;
  }

 private:
  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }
  std::string Key() { return {"agz"[Below(3)], static_cast<char>('0' + Below(3))}; }
  std::string Value() { return std::to_string(Below(2)); }
  std::uint64_t Lease() { return 1 + Below(2); }

  void Fill(wire::Command& command) {
    if (Below(40) == 0) return command.mutable_close_session()->set_id(1 + Below(kSessions));
    if (Below(40) == 0) return Fill(*command.mutable_change_access());
    FillOperation(command);
    if (Below(8) == 0) {
      command.mutable_idempotency()->set_key(Value());
      command.mutable_idempotency()->set_max_bytes(1 << 20);
      command.mutable_idempotency()->set_lifetime_us(kTtlUs);
    }
    if (Below(3) != 0) return;
    Fill(*command.mutable_session());
    if (command.has_put() && command.put().lease() == 0) command.mutable_put()->set_attach(true);
  }

  void FillOperation(wire::Command& command) {
    const std::uint64_t kind = Below(30);
    if (kind < 15) return FillSingle(command);
    if (kind < 19) return Fill(*command.mutable_transaction());
    if (kind < 23) return Fill(*command.mutable_range_transaction());
    if (kind < 24) return command.mutable_revoke_lease()->set_id(Lease());
    if (kind < 25) return command.mutable_keep_lease()->set_id(Lease());
    if (kind < 28) {
      command.mutable_grant_lease()->set_id(Lease());
      command.mutable_grant_lease()->set_ttl_us(kTtlUs);
    } else if (kind < 29) {
      command.mutable_compare_and_set()->set_key(Key());
      command.mutable_compare_and_set()->set_mod_index(0);
      command.mutable_compare_and_set()->set_lease(Lease());
    } else {
      command.mutable_delete_range()->set_first(Key());
      command.mutable_delete_range()->set_last(Below(3) == 0 ? "" : Key());
      command.mutable_delete_range()->set_max_keys(2);
    }
  }

  template <typename Write>
  void FillSingle(Write& write) {
    const std::uint64_t kind = Below(10);
    if (kind == 0) return write.mutable_delete_()->set_key(Key());
    if (kind == 1) return write.mutable_increment()->set_key(Key());
    if (kind == 2) return write.mutable_append()->set_key(Key());
    if (kind == 3) return write.mutable_touch()->set_key(Key());
    FillPut(*write.mutable_put());
  }

  template <typename Put>
  void FillPut(Put& put) {
    put.set_key(Key());
    put.set_value(Value());
    put.set_return_previous(true);
    if (Below(4) == 0) put.set_lease(Lease());
  }

  void Fill(wire::Transaction& transaction) {
    transaction.add_compare()->set_key(Key());
    transaction.mutable_compare(0)->set_value(Value());
    for (wire::Operation* operation : {transaction.add_then(), transaction.add_otherwise()}) {
      Below(3) == 0 ? operation->set_get(Key()) : FillSingle(*operation);
    }
  }

  void Fill(wire::RangeTransaction& transaction) {
    Fill(*transaction.add_compare()->mutable_range());
    transaction.mutable_compare(0)->set_count(Below(2));
    Fill(*transaction.add_then());
    Fill(*transaction.add_otherwise());
  }

  void Fill(wire::RangeOperation& operation) {
    const std::uint64_t kind = Below(6);
    if (kind == 0) return Fill(*operation.mutable_transaction());
    if (kind == 1) return Fill(*operation.mutable_delete_()->mutable_range());
    if (kind < 4) return Fill(*operation.mutable_read()->mutable_range());
    FillPut(*operation.mutable_put());
  }

  void Fill(wire::KeyRange& range) {
    range.set_first(Key());
    if (Below(2) == 0) range.set_last(Below(4) == 0 ? "" : Key());
  }

  // Some writes repeat a seq, and some give up the earlier ones.
  void Fill(wire::SessionRef& session) {
    session.set_id(1 + Below(kSessions));
    session.set_ordered(session.id() == 1);
    std::uint64_t& seq = seqs_[session.id()];
    session.set_seq(seq != 0 && Below(6) == 0 ? seq : ++seq);
    if (Below(4) == 0) session.set_acked_below(seq);
    if (Below(3) == 0) session.set_guard_key(Key());
  }

  void Fill(wire::ChangeAccess& change) {
    change.add_users()->set_name("root");
    change.mutable_users(0)->add_roles("root");
    if (Below(2) == 0) return;
    if (Below(2) == 0) return change.add_removed_users("alice");
    change.add_roles()->set_name("root");
    change.mutable_roles(0)->set_administers(true);
    change.set_enforced(true);
  }

  std::mt19937_64 random_;
  std::map<std::uint64_t, std::uint64_t> seqs_;
};

// Returns the result of each command, followed by the records.
std::vector<std::string> Results(const Commands& commands, const Order& order) {
  sim::ModelState state;
  sim::ModelKeys keys(state);
  storage::Sessions sessions;
  storage::TtlExpiry deadlines;
  storage::AccessStore access;
  storage::History history;
  storage::Leases leases;
  storage::GlobalState global;
  storage::Features features(raft::kFeatureVersion);
  std::vector<std::string> results(commands.size());
  for (const std::size_t i : order) {
    const storage::Applied applied =
        storage::Execute({1, i + 1, raft::EntryKind::kCommand, {}}, &commands[i], keys,
                         {sessions, deadlines, access, history, leases, global, features})
            .value();
    sessions.WriteRows(keys);
    results[i] += std::to_string(static_cast<int>(applied.outcome)) + (applied.found ? "+" : "-") +
                  std::to_string(applied.executed.index) + " " + applied.result;
  }
  for (const auto& [key, record] : state.data) {
    results.push_back(key + storage::EncodeRecord(record, record.value));
  }
  return results;
}

Order SentOrder() {
  Order order(kCommands);
  std::iota(order.begin(), order.end(), 0);
  return order;
}

KeySet GlobalKeys() {
  return {{{"g", "h"}}, true};
}

// A command arrives every millisecond, and notices take varying times.
Order GatedOrder(const Commands& commands, std::uint64_t seed) {
  std::mt19937_64 random(seed);
  server::NoticeGate gate;
  Order order;
  std::set<std::uint64_t> granted;
  // The gate does not learn of the last session, as if an earlier leader had opened it.
  const auto execute = [&](std::size_t i) {
    order.push_back(i);
    const std::uint64_t lease = commands[i].grant_lease().id();
    if (i + 1 < kSessions) gate.OnCreated(i, commands[i], i + 1);
    if (lease != 0 && granted.insert(lease).second) gate.OnCreated(i, commands[i], lease);
  };
  for (std::size_t i = 0; i < 2 * kCommands; ++i) {
    const raft::Time now = std::chrono::milliseconds(i);
    if (i < kCommands && !gate.Hold({i, {.connection = 1}, {}}, commands[i], GlobalKeys())) {
      execute(i);
    }
    while (const auto ticket = gate.NextToAnnounce()) {
      gate.OnAnnounced(*ticket, *ticket + 1, std::chrono::milliseconds(random() % 12), now);
    }
    while (const auto write = gate.NextToRelease(now)) {
      execute(write->ticket);
      gate.End(write->ticket, /*applied=*/true);
    }
  }
  return order;
}

TEST(PipelineOrder, AGlobalPrefixChangesNoResult) {
  std::uint64_t reordered = 0;
  for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
    const Commands commands = Generator(seed).Pipeline();
    const Order order = GatedOrder(commands, seed);
    ASSERT_EQ(Results(commands, order), Results(commands, SentOrder())) << "seed " << seed;
    reordered += order != SentOrder() ? 1 : 0;
  }
  EXPECT_GT(reordered, kSeeds * 9 / 10);
}

TEST(PipelineOrder, ResultsChangeIfEveryOtherWritePasses) {
  int changed = 0;
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    const Commands commands = Generator(seed).Pipeline();
    Order order = SentOrder();
    std::stable_partition(order.begin(), order.end(), [&](std::size_t i) {
      return storage::SpansToAnnounce(commands[i], GlobalKeys()).empty();
    });
    changed += Results(commands, order) != Results(commands, SentOrder()) ? 1 : 0;
  }
  EXPECT_GT(changed, 10);
}

}  // namespace
}  // namespace quorate::property::pipeline_order_test
