// Transfers between accounts, by transaction: money is neither made nor lost.
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

constexpr std::uint64_t kAccounts = 8;
constexpr std::int64_t kEach = 100;
constexpr int kTries = 20;

std::string Account(const Worker& worker, std::uint64_t number) {
  return worker.Key("account" + std::to_string(number));
}

std::vector<std::string> AllAccounts(const Worker& worker) {
  std::vector<std::string> accounts;
  for (std::uint64_t i = 0; i < kAccounts; ++i) accounts.push_back(Account(worker, i));
  return accounts;
}

// `opened`: the index at which the accounts were made.
awaitable<void> ReadBank(Worker& worker, std::uint64_t opened, bool strong) {
  Operation operation = worker.Begin("read", "");
  ReadOptions options;
  if (strong) {
    operation["level"] = "strong";
  } else {
    options = worker.ChooseRead(operation);
  }
  options.timeout = worker.run().settings.timeout;
  const auto accounts = AllAccounts(worker);
  CallForms forms = strong ? worker.forms() : worker.forms(operation);
  const auto got = co_await forms.MultiGet(accounts, options);
  if (!got) co_return worker.Fail(std::move(operation), got.error());
  // No transfer has made them, so the history could not explain that they were not there yet.
  if (got->certificate.applied_index < opened && operation.at("level") != "strong") {
    co_return worker.Refuse(std::move(operation), "NOT_OPEN", "the accounts do not exist yet");
  }
  Operation balances = Operation::object();
  for (const Item& item : got->items) balances[item.key] = std::stoll(item.value);
  operation["result"] = std::move(balances);
  worker.Succeed(std::move(operation), got->certificate);
}

// Not enough in the account, as a strong read found, is as good as a comparison that failed. Else
// the transaction asks that nobody has touched the account since that read.
awaitable<void> Transfer(Worker& worker) {
  Operation operation = worker.Begin("transfer", "");
  Chance& chance = worker.chance();
  const std::uint64_t source = chance.Below(kAccounts);
  const std::string from = Account(worker, source);
  const std::string to = Account(worker, (source + 1 + chance.Below(kAccounts - 1)) % kAccounts);
  const auto amount = static_cast<std::int64_t>(1 + chance.Below(30));
  operation["value"] = {from, to, amount};
  ReadOptions read;
  read.timeout = worker.run().settings.timeout;
  for (int i = 0; i < kTries; ++i) {
    const auto got = co_await worker.forms().Get(from, read);
    if (!got) co_return worker.Fail(std::move(operation), got.error());
    if (!got->found || std::stoll(got->value) < amount) {
      co_return worker.Refuse(std::move(operation), "COMPARE_FAILED", "insufficient funds in " + from);
    }
    Transaction transaction;
    transaction.When(Compare::Revision(from, Relation::kEqual, got->revision))
        .Then(Change::Increment(from, -amount))
        .Then(Change::Increment(to, amount));
    operation["if_revision"] = got->revision;
    const WriteOptions options = co_await worker.ChooseWrite(operation);
    CallForms forms = worker.forms(operation);
    const auto reply = co_await forms.Execute(transaction, options);
    if (!reply) co_return worker.Fail(std::move(operation), reply.error());
    if (reply->succeeded) co_return worker.Succeed(std::move(operation), reply->write);
  }
  worker.Refuse(std::move(operation), "CONFLICT", "every attempt had a conflict");
}

class Bank : public Workload {
 public:
  awaitable<std::string> Prepare(Worker& worker) override {
    Transaction transaction;
    for (const std::string& account : AllAccounts(worker)) {
      transaction.Then(Change::Put(account, std::to_string(kEach)));
    }
    WriteOptions options;
    options.timeout = std::chrono::seconds(20);
    const auto reply = co_await worker.client().AsyncExecute(transaction, options, use_awaitable);
    if (reply) opened_ = reply->write.revision;
    co_return reply ? std::string() : reply.error().detail;
  }

  awaitable<void> Next(Worker& worker) override {
    if (worker.chance().Of(0.5)) {
      co_await ReadBank(worker, opened_, false);
    } else {
      co_await Transfer(worker);
    }
  }

  awaitable<void> Conclude(Worker& worker) override { co_await ReadBank(worker, opened_, true); }

  void Describe(Operation& header) const override { header["total"] = kEach * kAccounts; }

 private:
  std::uint64_t opened_ = 0;
};

}  // namespace

std::unique_ptr<Workload> MakeBank(const std::string& /*prefix*/) {
  return std::make_unique<Bank>();
}

}  // namespace quorate::workload
