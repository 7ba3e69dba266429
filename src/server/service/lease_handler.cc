#include "src/server/service/lease_handler.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "client/proto/freshness.h"
#include "src/node/replica.h"
#include "src/server/protocol/command_validation.h"
#include "src/server/protocol/errors.h"
#include "src/server/reads/read_executor.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "storage/state/commands/leases/lease_page.h"
#include "storage/state/counting_state.h"
#include "storage/state/ranges/resumable_state.h"

namespace quorate::server {
namespace {

// The Lookup::DiskCost() of a page of leases or keys.
constexpr std::size_t kLeasePageCost = 128;
constexpr std::size_t kMaxDeletedLeaseRowsPerJob = 8'192;

// The permission to see a lease depends on its keys, so it is decided together with the read.
class LeaseLookup final : public Lookup {
 public:
  LeaseLookup(const Replica& replica, wire::LeaseRequest request, std::string user)
      : replica_(replica), request_(std::move(request)), user_(std::move(user)) {}

  bool IsAllowed(const storage::AccessPolicy& /*access*/,
                 const std::string& /*user*/) const override {
    return outcome_ != storage::Outcome::kDenied;
  }
  std::size_t DiskCost() const override {
    return request_.id() == 0 || request_.with_keys() ? kLeasePageCost : 1;
  }
  bool ReadMemory(const storage::StateMachine& /*state*/) override {
    clock_us_ = replica_.ClusterClock();
    return false;
  }

  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override {
    if (!unfinished) Begin(state);
    const storage::Result<storage::Outcome> outcome = Attempt();
    work.lookups += static_cast<std::uint64_t>(page_.keys_size());
    unfinished = source_.progress.paused;
    if (unfinished) return DropResult();
    source_.view.reset();
    source_ = {};
    if (outcome) {
      outcome_ = *outcome;
    } else {
      status = storage::Forward(outcome);
    }
  }
  std::size_t ResultBytes() const override {
    const int records = page_.leases_size() + page_.keys_size();
    return page_.ByteSizeLong() + static_cast<std::size_t>(records) * kMessageBytesPerRecord;
  }
  void DropResult() override { wire::LeasePage().Swap(&page_); }

  void Reply(const Request& request, const Read& read, ReadExecutor& reads) override {
    if (outcome_ == storage::Outcome::kDenied) {
      return reads.Reject(
          request, MakeError(wire::NOT_CAUGHT_UP, "access control changed during the read. Retry"));
    }
    wire::ReplyHeader& header = reads.NewCertifiedHeader(request, read, *this);
    if (outcome_ == storage::Outcome::kLeaseNotFound) {
      return reads.responder().Reject(request, LeaseNotFound(request_.id()), header);
    }
    header.set_found(page_.leases_size() > 0);
    reads.responder().Send(request, header, page_);
  }

 private:
  // What the jobs of one page share.
  struct Source {
    std::shared_ptr<const storage::StateMachine> state;  // keeps the view's files
    std::unique_ptr<storage::StateView> view;
    std::shared_ptr<const storage::AccessPolicy> access;
    storage::Features features;
    storage::ResumableState::Progress progress;
  };

  void Begin(const std::shared_ptr<const storage::StateMachine>& state) {
    source_.state = state;
    source_.view = state->View();
    source_.access = state->access();
    source_.features = storage::Features(state->configuration());
    at = source_.view->at();
    clock_us_ = std::max(clock_us_, state->sessions().clock_us);
  }

  storage::Result<storage::Outcome> Attempt() {
    page_.Clear();
    const storage::AccessPolicy* const access = source_.access.get();
    const storage::LeaseQuery query{
        .request = request_,
        .access = access != nullptr && access->enforced ? access : nullptr,
        .user = user_,
        .clock_us = clock_us_,
        .features = source_.features};
    const storage::CountingState counted(*source_.view, work);
    const storage::ResumableState rows(counted, kMaxDeletedLeaseRowsPerJob, source_.progress);
    return storage::ReadLeasePage(rows, query, page_);
  }

  const Replica& replica_;
  wire::LeaseRequest request_;
  std::string user_;
  std::uint64_t clock_us_ = 0;
  storage::Outcome outcome_ = storage::Outcome::kDone;
  wire::LeasePage page_;
  Source source_;
};

}  // namespace

void LeaseHandler::Handle(const wire::Frame& frame, Request request) {
  wire::LeaseRequest leases;
  if (!ParseHeader(request, frame, leases)) return;
  if (!leases.after_key().empty()) {
    if (auto valid = ValidateKey(leases.after_key()); !valid) {
      return deps_.responder.Reject(request, std::move(valid.error()));
    }
  }
  ReadNeed need;
  if (!deps_.reads.Parse(request, wire::FreshnessOf(leases), need) ||
      !deps_.requests.Admit(request, leases.header())) {
    return;
  }
  LeaseLookup lookup(deps_.replica, std::move(leases), request.client->user);
  deps_.reads.Start(std::move(request), need, std::move(lookup));
}

}  // namespace quorate::server
