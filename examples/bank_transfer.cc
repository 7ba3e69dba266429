// Moves money between accounts from several threads, audits the bank from one snapshot while they
// run, and reads a past balance. The accounts need history:
//
//   quorate history on
//   example_bank_transfer [HOST:PORT,...]
#include <atomic>
#include <iostream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "errors.h"
#include "options.h"
#include "quorate/client.h"

namespace {

using examples::Checked;

constexpr int kAccounts = 5;
constexpr int kOpeningBalance = 100;
constexpr int kTellers = 4;
constexpr int kTransfersPerTeller = 25;

std::string Account(int number) {
  return "bank/account/" + std::to_string(number % kAccounts);
}

quorate::Token OpenAccounts(quorate::Client& client) {
  const auto open = [](quorate::Txn& txn) {
    for (int i = 0; i < kAccounts; ++i) txn.Put(Account(i), std::to_string(kOpeningBalance));
  };
  return Checked(client.Transact(open)).token;
}

// The function runs again if another transfer changes one of the two accounts before the commit.
quorate::Result<quorate::TransactReply> Transfer(quorate::Client& client, const std::string& from,
                                                 const std::string& to, int amount) {
  return client.Transact([&](quorate::Txn& txn) {
    const auto source = txn.Get(from);
    if (!source) return;  // Transact() retries, or returns the read's error
    if (std::stoi(source->value) < amount) return txn.Abort();
    txn.Put(from, std::to_string(std::stoi(source->value) - amount));
    const auto target = txn.Get(to);
    if (!target) return;
    txn.Put(to, std::to_string(std::stoi(target->value) + amount));
  });
}

// Separate reads of one snapshot see each transfer either completely or not at all.
int Audit(quorate::Client& client) {
  const auto snapshot = Checked(client.Snapshot(quorate::kStrong));
  int total = 0;
  for (int i = 0; i < kAccounts; ++i) total += std::stoi(Checked(snapshot.Get(Account(i))).value);
  return total;
}

struct Counts {
  std::atomic<int> committed = 0;
  std::atomic<int> declined = 0;
  std::atomic<int> failed = 0;
  std::atomic<int> retries = 0;
};

void RunTeller(quorate::Client& client, int teller, Counts& counts) {
  for (int i = 0; i < kTransfersPerTeller; ++i) {
    const int amount = 1 + i * (teller + 1) % 20;
    const auto done = Transfer(client, Account(teller + i), Account(2 * teller + i + 1), amount);
    if (!done) {
      std::cerr << ToString(done.error()) + '\n';
      ++counts.failed;
      continue;
    }
    ++(done->committed ? counts.committed : counts.declined);
    counts.retries += done->attempts - 1;
  }
}

int RunBank(quorate::Client& client) {
  const quorate::Token opened = OpenAccounts(client);
  Counts counts;
  int total_during = 0;
  {
    std::vector<std::jthread> tellers;
    tellers.reserve(kTellers);
    for (int i = 0; i < kTellers; ++i)
      tellers.emplace_back([&, i] { RunTeller(client, i, counts); });
    total_during = Audit(client);
  }
  const int total_after = Audit(client);
  std::cout << counts.committed << " transfers, " << counts.declined << " declined, "
            << counts.retries << " retries after conflicts\n"
            << "total during the transfers: " << total_during << '\n'
            << "total after the transfers: " << total_after << '\n';

  const auto now = Checked(client.Get(Account(0)));
  const auto then = Checked(client.Get(Account(0), {.level = quorate::AsOf(opened)}));
  std::cout << Account(0) << " is " << now.value << ", and was " << then.value << " at revision "
            << opened.index << '\n';
  constexpr int kTotal = kAccounts * kOpeningBalance;
  if (total_during != kTotal || total_after != kTotal) return 1;
  return counts.failed == 0 ? 0 : examples::kGaveUp;
}

}  // namespace

int main(int argc, char** argv) {
  quorate::Client client(examples::OptionsFor(argc, argv));
  try {
    return RunBank(client);
  } catch (const examples::Failure& failure) {
    return examples::GiveUp(failure.error);
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
