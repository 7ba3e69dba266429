// The inclusive relations and the test fixture of 0.3.0. Compiling this file is the test.
#include "quorate/testing.h"

namespace quorate::compat_dev {

static_assert(static_cast<int>(Relation::kLessOrEqual) == 4);
static_assert(static_cast<int>(Relation::kGreaterOrEqual) == 5);

void UseTheFixture() {
  testing::Cluster cluster({3, "quorated", {"--log-level", "warn"}, std::chrono::seconds(5)});
  const std::vector<std::string> lists[] = {cluster.endpoints(), cluster.http_addresses()};
  const std::string texts[] = {cluster.endpoint(1), cluster.http_address(1), cluster.Log(1)};
  const Client client(cluster.client_options());
  cluster.client().Close();
  cluster.Kill(cluster.Leader());
  cluster.Restart(cluster.KillLeader());
}

// Added in 0.12.0.
void UseFaults() {
  testing::Cluster cluster({.nodes = 3, .fault_seed = 7});
  cluster.Partition({1, 2});
  cluster.Isolate(1);
  cluster.Lag(2, std::chrono::seconds(1));
  cluster.LoseNextReply();
  cluster.Heal();
  const WriteOptions keyed[] = {{.idempotency_key = cluster.FaultReport()},
                                WriteOptions().IdempotencyKey("key")};
  static_cast<void>(cluster.client().Put("k", "v", keyed[0]));
}

// Added in 0.17.0.
bool UseErrorsOfKeyedWrites(const Error& error) {
  return error.earlier_call_unknown || error.cause == ErrorCause::kIdempotencyLimit;
}

bool UseResultLimits(Client& client) {
  const auto reply = client.Delete("k", {.max_result_bytes = 1});
  return reply || reply.error().cause == ErrorCause::kResultLimit;
}

// Added in 0.18.0.
void ChooseFaults() {
  const testing::Cluster cluster({.fault_seed = 7, .faults = {"slow", "revoked"}});
}

// Added in 0.22.0.
bool HasAge(const CallEvent& event) {
  return event.certificate && event.certificate->age;
}

bool TransactOnce(Client& client) {
  const TransactOptions keyed[] = {{.idempotency_key = "key"},
                                   TransactOptions().IdempotencyKey("key")};
  return client.Transact([](Txn& /*txn*/) {}, keyed[0]).value().repeated;
}

}  // namespace quorate::compat_dev
