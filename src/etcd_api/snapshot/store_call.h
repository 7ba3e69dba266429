// A privileged call that reads the node's whole store. It brings the node up to date, checks
// the caller, waits for a worker, and forwards the worker's responses as the client reads them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "src/etcd_api/rpc/exchange.h"
#include "src/etcd_api/snapshot/jobs.h"
#include "src/etcd_api/snapshot/store.h"

namespace quorate::etcd_api {

// All that a worker may use. The Exchange belongs to the port's thread.
struct StoreTask {
  Job& job;
  std::string request;
  std::unique_ptr<StoreView> view;
  pb::ResponseHeader header;  // with the revision of the view
};

struct StoreMethod {
  JobQueue& queue;
  // A backup needs a quorum and the backup permission, and is recorded as sent. Other calls need an
  // administrator, and a node that cannot catch up promptly uses the data that it has.
  bool is_backup = true;
  std::function<Status(StoreTask&)> work;
};

std::shared_ptr<Call::Listener> StartStoreCall(ExchangePtr exchange, StoreMethod method);

Status StoreStatus(const storage::Status& status);

}  // namespace quorate::etcd_api
