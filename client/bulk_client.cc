#include "client/bulk_client.h"

#include <utility>

#include "client/core/core.h"

namespace quorate {

BulkClient::BulkClient(Options options, TimeoutScope scope) : Client(std::move(options)) {
  if (scope == TimeoutScope::kTimeWithoutProgress) core_->ExtendDeadlinesOnProgress();
}

}  // namespace quorate
