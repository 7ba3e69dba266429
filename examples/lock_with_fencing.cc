// A lock that its holder cannot keep by accident, and a resource that refuses holders of the past.
//
//   example_lock_with_fencing [HOST:PORT,...]
#include <iostream>
#include <string>

#include "errors.h"
#include "options.h"
#include "quorate/client.h"

using namespace std::chrono_literals;

namespace {

using examples::Checked;

// A holder that was paused does not know that it has lost the lock, so the write checks the lock.
// An error is not a rejection: the write may have been applied. In a session, the client resends a
// write whose reply was lost, and so learns the outcome.
bool Write(quorate::Client& client, const quorate::Session& session, const quorate::Compare& held,
           std::string line) {
  quorate::Transaction guarded;
  guarded.When(held).Then(quorate::Change::Append("examples/protected", std::move(line)));
  return Checked(client.Execute(guarded, {.session = session})).succeeded;
}

int Run(quorate::Client& client) {
  const quorate::Session writes = Checked(client.OpenSession());
  // If this process dies, or is cut off, the lock is free again after the ttl.
  const auto on_lost = [] { std::cerr << "the lock may have been lost\n"; };
  const auto lock =
      Checked(client.AcquireLock("examples/lock", {.ttl = 5s, .holder = "me", .on_lost = on_lost}));
  std::cout << "holding the lock, fencing token " << lock.fencing_token() << '\n';
  const quorate::Compare held = lock.Held();
  const bool wrote = Write(client, writes, held, "while held\n");
  std::cout << "write while held: " << (wrote ? "done" : "rejected") << '\n';
  // At the end of its scope it would go by itself; this waits until it has.
  const auto closed = client.CloseSession(lock.session());
  std::cout << "released: " << (closed ? "yes" : closed.error().detail) << '\n';
  if (!wrote || !closed) return examples::kGaveUp;
  const bool wrote_late = Write(client, writes, held, "too late\n");
  std::cout << "write after release: " << (wrote_late ? "done" : "rejected") << '\n';
  return wrote_late ? 1 : 0;
}

}  // namespace

int main(int argc, char** argv) {
  quorate::Client client(examples::OptionsFor(argc, argv));
  try {
    return Run(client);
  } catch (const examples::Failure& failure) {
    return examples::GiveUp(failure.error);
  }
}
