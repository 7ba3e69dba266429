#include "client/recipes/operation_report.h"

#include <optional>
#include <string>

#include "client/core/core.h"
#include "client/recipes/blocking.h"

namespace quorate::internal {
namespace {

// It owns its data, because the loop may run it after the caller has given up.
struct EndedOperation {
  void ReportTo(const CallReporter& reporter) const {
    reporter.Report({.operation = operation,
                     .level = {},
                     .node = calls.node,
                     .attempts = attempts,
                     .took = calls.took,
                     .error = error ? &*error : nullptr,
                     .request_id = request_id,
                     .certificate = error ? std::nullopt : calls.certificate},
                    calls.trace ? &*calls.trace : nullptr);
  }

  std::string_view operation;
  int attempts = 0;
  std::optional<Error> error;
  std::string request_id;
  CallGroup::Summary calls;
};

}  // namespace

void OperationReport::Start(std::string_view traceparent) {
  const std::shared_ptr<Core> core = core_.lock();
  group_ = core != nullptr ? core->reporter().StartGroup(traceparent)
                           : std::make_shared<CallGroup>(nullptr);
}

void OperationReport::Finish(int attempts, Error* error) const {
  if (error != nullptr) {
    error->request_id = group_->request_id();
    if (error->attempts == 0) error->attempts = attempts;
  }
  const std::shared_ptr<Core> core = core_.lock();
  if (core == nullptr || core->inherited() || !core->reporter().observes_calls()) return;
  EndedOperation ended{.operation = operation_,
                       .attempts = attempts,
                       .error = error != nullptr ? std::optional(*error) : std::nullopt,
                       .request_id = group_->request_id(),
                       .calls = group_->Summarize()};
  const auto reported = std::make_shared<Waiting<bool>>();
  core->strand().Dispatch([core, ended = std::move(ended), reported] {
    ended.ReportTo(core->reporter());
    reported->Set(true);
  });
  boost::asio::io_context& loop = core->loop();
  if (!loop.get_executor().running_in_this_thread() && !loop.stopped()) reported->Take(kLoopGrace);
}

}  // namespace quorate::internal
