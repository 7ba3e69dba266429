#include <string>
#include <thread>

#include "jepsen/workload/job_queue/keys.h"
#include "jepsen/workload/job_queue/roles.h"
#include "quorate/client.h"

namespace quorate::job_queue {
namespace {

constexpr int kOffersPerTerm = 6;

// Returns whether the cluster answered.
bool OfferJob(Context& context, Client& client, const ElectedLeader& leader,
              const std::string& job) {
  RangeTransaction offer;
  offer.When(leader.Held())
      .When(
          RangeCompare::Count(Range::Prefix(kPending), Relation::kLess, context.Number("capacity")))
      .Then(Change::Put(kPending + job, "new"))
      .Then(Change::Increment(kAdded, 1));
  // Without the leader's session, only Held() keeps a former leader from writing.
  const auto reply = client.ExecuteRange(offer);
  Json entry = {{"job", job}, {"token", leader.fencing_token()}, {"result", "fail"}};
  if (reply && reply->succeeded) {
    entry.update({{"result", "ok"}, {"revision", reply->write.revision}});
  } else if (!reply && reply.error().maybe_applied()) {
    entry["result"] = "info";
  }
  context.Record("offer", entry);
  return reply.has_value();
}

// During an outage, the leader stays in office until its client gives the session up.
bool ServeTerm(Context& context, Client& client, const std::string& term) {
  const milliseconds ttl = context.Duration("lock_ttl_ms");
  const auto leader = client.Campaign(kElection, term, {.wait = 2 * ttl, .ttl = ttl});
  if (!leader) return false;
  int answered = 0;
  for (int job = 0; answered < kOffersPerTerm && !leader->lost(); ++job) {
    if (OfferJob(context, client, *leader, term + '-' + std::to_string(job))) ++answered;
    if (context.stopping()) break;
    if (answered < kOffersPerTerm) std::this_thread::sleep_for(kStepPause);
  }
  return answered > 0;
}

}  // namespace

void RunScheduler(Context& context, const std::string& name) {
  Client client(context.WithCertificate());
  int terms = 0;
  context.Repeat([&] {
    const std::string term = name + std::to_string(++terms);
    const bool served = ServeTerm(context, client, term);
    context.Record("release", {{"lock", kElection}, {"holder", term}});
    return served;
  });
  // The client must live until it has sent the last resignation.
  context.Retry([&] {
    const auto leader = client.Leader(kElection);
    return leader && !leader->value.starts_with(name);
  });
}

}  // namespace quorate::job_queue
