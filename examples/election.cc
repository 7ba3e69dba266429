// Two candidates take turns in leading, and the second one announces a new address.
//
//   example_election [HOST:PORT,...]
#include <boost/asio/use_future.hpp>
#include <future>
#include <iostream>

#include "errors.h"
#include "options.h"
#include "quorate/client.h"

namespace {

using examples::GiveUp;

constexpr const char* kElection = "examples/election";

bool PrintLeader(const quorate::LeaderInfo& leader) {
  std::cout << "leader: " << (leader.found ? leader.value : "none") << '\n';
  return false;  // true would wait for the next change
}

}  // namespace

int main(int argc, char** argv) {
  quorate::Client client(examples::OptionsFor(argc, argv));
  const quorate::Election election(client, kElection);

  const auto first = election.Campaign("alpha:8080");
  if (!first) return GiveUp(first.error());
  // Another process would simply call Campaign(), which blocks until it is elected.
  auto campaign = client.AsyncCampaign(kElection, "beta:8080", boost::asio::use_future);
  if (const auto seen = election.Observe(PrintLeader); !seen) return GiveUp(seen.error());

  if (const auto resigned = election.Resign(*first); !resigned) return GiveUp(resigned.error());
  const auto second = campaign.get();
  if (!second) return GiveUp(second.error());
  if (const auto moved = election.Proclaim(*second, "beta:9090"); !moved)
    return GiveUp(moved.error());
  const auto leader = election.Leader();
  if (!leader) return GiveUp(leader.error());
  PrintLeader(*leader);

  // A former leader may not know that it was replaced, so its writes must be conditional.
  quorate::Transaction work;
  work.When(first->Held()).Then(quorate::Change::Put("examples/schedule", "stale"));
  const auto done = client.Execute(work);
  if (!done) return GiveUp(done.error());
  std::cout << "write of the former leader: " << (done->succeeded ? "done" : "rejected") << '\n';
  return done->succeeded ? 1 : 0;
}
