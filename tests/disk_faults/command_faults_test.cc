// A command has its exact result and effect, or fails without a trace, whichever read fails.
#include "tests/disk_faults/sample_database.h"

namespace quorate::storage::disk_faults::command_faults_test {
namespace {

namespace ranges = range_commands;

std::string Published(const Machine& machine) {
  const SessionStats stats = machine.applier.stats();
  const HistoryStatus history = machine.applier.history();
  return testing::PrintToString(std::vector<std::uint64_t>{
      machine.Hash(), stats.open, stats.clock_us, stats.leases, stats.expired_keys, history.floor,
      history.removed_below, machine.applier.notices().open_notices()});
}

class CommandFaults : public SampleDatabase {
 protected:
  // Applies `first_`, which reads nothing, and then the command in the same batch.
  std::string Try(const wire::Command* command, const Fault& fault) const {
    Machine machine(engine_);
    machine.Run(RecentWrites());
    std::vector batch = {EntryOf(machine.next(), first_)};
    if (command != nullptr) batch.push_back(EntryOf(machine.next() + 1, *command));
    engine_->block_cache->EraseUnRefEntries();
    Applied last;
    {
      const FaultyDisk disk(root_.path(), fault);
      last = machine.applier.Apply(batch, StateMachine::Cost::kMayReadDisk).value().back();
    }
    const Status& status = machine.applier.status();
    EXPECT_EQ(last.index == batch.back().index, status.has_value());
    if (!status) {
      ExpectCausedBy(fault, status.error());
      machine.applier.DueAt(kAfterAllDeadlines, 1);
    }
    return Published(machine) +
           testing::PrintToString(std::tuple(last.outcome, last.found, last.have, last.repeated,
                                             last.spent, std::hash<std::string>()(last.result)));
  }

  // Checks `command_`, and clears it.
  void Check() { Check(std::exchange(command_, {})); }
  void Check(wire::Command command) const {
    SCOPED_TRACE(testing::Message() << "command " << command.operation_case());
    if (command.stamp_us() == 0) command.set_stamp_us(3);
    const std::string before = Try(nullptr, {});
    const std::string after = Try(&command, {});
    ForEachFault({Fault::kReadError, Fault::kFlippedBit}, [&](const Fault& fault) {
      const std::string seen = Try(&command, fault);
      EXPECT_TRUE(seen == before || seen == after) << seen << '\n' << before << '\n' << after;
    });
  }
  void CheckLate() {
    command_.set_stamp_us(kAfterAllDeadlines);
    Check();
  }
  void SetUp() override {
    first_.mutable_open_session()->set_ttl_us(ranges::kSecond);
    first_.set_stamp_us(2);
  }

  const std::shared_ptr<const Engine> engine_ = OpenEngine(FreshCopy(), {}).value();
  wire::Command first_;
  wire::Command command_;
};

TEST_F(CommandFaults, SingleKeys) {
  command_.mutable_put()->set_key("k105");
  Check();
  command_.mutable_delete_()->set_key("k105");
  command_.mutable_delete_()->set_return_previous(true);
  Check();
  command_.mutable_compare_and_set()->set_key("k135");
  command_.mutable_compare_and_set()->set_mod_index(0);
  Check();
  command_.mutable_append()->set_key("k135");
  Check();
  command_.mutable_touch()->set_key("k107");
  Check();
  command_.mutable_increment()->set_key("counter");
  Check();
  Check(IdempotentIncrement());
}

TEST_F(CommandFaults, Transactions) {
  wire::Transaction& transaction = *command_.mutable_transaction();
  transaction.add_compare()->set_key("k159");
  transaction.mutable_compare(0)->set_mod_index(0);
  transaction.add_otherwise()->set_get("k135");
  transaction.add_otherwise()->mutable_put()->set_key("k101");
  Check();
  const wire::KeyRange all = ranges::Under("k");
  Check(ranges::If({ranges::CountIs(all, 57)}, {ranges::PutOp("then")}, {ranges::PutOp("else")}));
  Check(ranges::If({ranges::Unchanged(ranges::Between("k145", "k148"), kPast)},
                   {ranges::PutOp("then")}));
  Check(ranges::Do({ranges::PutOp("k131"), ranges::ReadOp(all)}));
  Check(ranges::Do({ranges::DeleteOp(all, /*return_previous=*/true)}));
  command_.mutable_delete_range()->set_first("k");
  command_.mutable_delete_range()->set_max_keys(40);
  Check();
}

TEST_F(CommandFaults, PagesAndDeferrals) {
  wire::RangeOperation page = ranges::ReadOp(ranges::Under("k"), kPast);
  page.mutable_read()->set_limit(25);
  for (const std::uint32_t allowance : {0U, 20U, 100U, 100'000U}) {
    command_ = ranges::Do({page});
    command_.set_allowance(allowance);
    Check();
  }
}

TEST_F(CommandFaults, LeasesAndSessions) {
  Check(ranges::GrantCommand(kLease));
  command_.mutable_keep_lease()->set_id(kLease);
  Check();
  command_.mutable_revoke_lease()->set_id(kLease);
  Check();
  command_.mutable_put()->set_key("guarded");
  command_.mutable_session()->set_id(kSession);
  command_.mutable_session()->set_seq(200);
  command_.mutable_session()->set_guard_key("k101");
  Check();
  command_.mutable_close_session()->set_id(kSession);
  Check();
}

TEST_F(CommandFaults, ExpiryAndUpkeep) {
  command_.mutable_expire();
  CheckLate();
  command_.mutable_expire()->set_results(true);
  CheckLate();
  command_.mutable_expire_leases();
  CheckLate();
  command_.mutable_expire_leases()->add_id(kLease);
  CheckLate();
  command_.mutable_end_sessions()->add_id(kSession);
  CheckLate();
  command_.mutable_update_backups()->set_max_age_us(1);
  Check();
  first_.mutable_compact_history();
  command_.mutable_maintain_history();
  CheckLate();
}

}  // namespace
}  // namespace quorate::storage::disk_faults::command_faults_test
