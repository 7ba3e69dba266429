// Reports a composed operation to the client's observer as one call, in place of its steps.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "client/call/call_group.h"
#include "quorate/result.h"

namespace quorate::internal {

class Core;

// Used by the steps of one operation, on any thread.
class OperationReport {
 public:
  // `operation` must be a literal.
  OperationReport(std::string_view operation, std::weak_ptr<Core> core)
      : operation_(operation), core_(std::move(core)) {}

  // Starts the operation's clock and span. Its calls must join group().
  void Start(std::string_view traceparent);
  const std::shared_ptr<CallGroup>& group() const { return group_; }
  // Adds the request ID to `error`, which is null on success. As with any call, the observer has
  // run on the loop when this returns.
  void Finish(int attempts, Error* error) const;

 private:
  const std::string_view operation_;
  const std::weak_ptr<Core> core_;  // the core owns the outstanding call, which owns the operation
  std::shared_ptr<CallGroup> group_;
};

}  // namespace quorate::internal
