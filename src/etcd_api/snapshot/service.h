// Snapshot, Hash and HashKV of the Maintenance service. Reading order:
//
//   service.h         this file: the methods and their limits
//   store.h           the node's own data
//   store_call.h      admits a call, and runs it on a worker (jobs.h)
//   hash.h            the hashes
//   contents.h        the rows of a snapshot
//   snapshot_file.h   sorts the rows (base/sorter.h), and writes the file (bolt_writer.h)
#pragma once

#include "src/etcd_api/rpc/method_table.h"

namespace quorate::etcd_api {

// The table owns the workers. Destroy it before Node::loop and Node::store.
void AddSnapshotMethods(const Node& node, MethodTable& table);

}  // namespace quorate::etcd_api
