// The retry and locking patterns that the manual recommends for C++, for `quorate test`.
//
//   manual-patterns retries|locks
//
// The stored values must agree with what each pattern has reported.
#include <cstdlib>
#include <functional>
#include <iostream>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include "quorate/client.h"

namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using quorate::Change;
using quorate::Client;

enum class Outcome : std::uint8_t { kDone, kNotDone, kUnknown };
using Pattern = std::function<Outcome(Client&, const std::string& key)>;

Client Connect() {
  const char* endpoint = std::getenv("QUORATE_ENDPOINTS");
  return Client({.endpoints = {endpoint != nullptr ? endpoint : ""}, .timeout = 10s});
}

template <typename Reply>
Outcome OutcomeOf(const quorate::Result<Reply>& result) {
  if (result) return Outcome::kDone;
  return result.error().maybe_applied() ? Outcome::kUnknown : Outcome::kNotDone;
}

Outcome RetryWhileNotExecuted(Client& client, const std::string& key) {
  auto sum = client.Increment(key, 1);
  while (!sum && sum.error().error_class == quorate::ErrorClass::kNotExecuted) {
    sum = client.Increment(key, 1);
  }
  return OutcomeOf(sum);
}

Outcome InSession(Client& client, const std::string& key) {
  const auto session = client.OpenSession();
  return session ? OutcomeOf(client.Increment(key, 1, {.session = *session})) : Outcome::kNotDone;
}

Outcome WithIdempotencyKey(Client& client, const std::string& key) {
  while (!client.Increment(key, 1, {.idempotency_key = key})) std::this_thread::sleep_for(10ms);
  return Outcome::kDone;
}

Outcome WithMarker(Client& client, const std::string& key) {
  quorate::Transaction once;
  once.When(quorate::Compare::Missing(key + "/done"))
      .Then(Change::Put(key + "/done", ""))
      .Then(Change::Increment(key, 1));
  while (!client.Execute(once)) std::this_thread::sleep_for(10ms);
  return Outcome::kDone;
}

Outcome WithUpdate(Client& client, const std::string& key) {
  return OutcomeOf(client.Update(key, [](const std::optional<std::string>& old) {
    return std::to_string(std::stoi(old.value_or("0")) + 1);
  }));
}

Outcome WithTransact(Client& client, const std::string& key) {
  return OutcomeOf(client.Transact([&key](quorate::Txn& txn) {
    const auto old = txn.Get(key);
    if (old) txn.Put(key, std::to_string((old->found ? std::stoi(old->value) : 0) + 1));
  }));
}

bool CheckRetries() {
  const Pattern patterns[] = {
      RetryWhileNotExecuted, InSession, WithIdempotencyKey, WithMarker, WithUpdate, WithTransact};
  Client client = Connect();
  std::vector<Outcome> outcomes;
  for (int round = 0; round < 2; ++round) {
    for (const Pattern& pattern : patterns) {
      outcomes.push_back(pattern(client, std::to_string(outcomes.size())));
    }
  }
  std::this_thread::sleep_for(300ms);  // for late writes
  for (std::size_t number = 0; number < outcomes.size(); ++number) {
    const quorate::GetReply got = client.Get(std::to_string(number)).value();
    const Outcome forbidden = got.found ? Outcome::kNotDone : Outcome::kDone;
    if (outcomes[number] != forbidden && (!got.found || got.value == "1")) continue;
    std::cerr << "increment " << number << " left '" << got.value << "'\n";
    return false;
  }
  return true;
}

// Returns the number that it has certainly issued, or 0.
int IssueNumber(Client& client, bool through_session) {
  const auto lock = client.AcquireLock("lock", {.ttl = 1s});
  if (!lock) return 0;
  const auto last = client.Get("number");
  if (!last) return 0;
  const int next = (last->found ? std::stoi(last->value) : 0) + 1;
  if (through_session) {
    return client.Put("number", std::to_string(next), {.session = lock->session()}) ? next : 0;
  }
  quorate::RangeTransaction work;
  work.When(lock->Held()).Then(Change::Put("number", std::to_string(next)));
  const auto done = client.ExecuteRange(work);
  return done && done->succeeded ? next : 0;
}

bool CheckLocks() {
  std::mutex mutex;
  std::set<int> issued;
  bool unique = true;
  const auto work = [&] {
    Client client = Connect();
    for (int round = 0; round < 4; ++round) {
      const int number = IssueNumber(client, round % 2 == 0);
      const std::lock_guard guard(mutex);
      unique = unique && (number == 0 || issued.insert(number).second);
    }
  };
  {
    const std::jthread other(work);
    work();
  }
  if (!unique) std::cerr << "a number was issued twice\n";
  return unique;
}

}  // namespace

int main(int argc, char** argv) {
  try {
    return (argc == 2 && std::string_view(argv[1]) == "locks" ? CheckLocks() : CheckRetries()) ? 0
                                                                                               : 1;
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 2;
  }
}
