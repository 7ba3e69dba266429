// The KV service: Range, RangeStream, Put, DeleteRange, Txn and Compact. Reading order:
//
//   validation.h     the rules that a request must follow, whatever the state is
//   selection.h      the native form of a key or a range
//   comparison.h     comparisons, evaluated here or translated for a transaction
//   query.h          what a Range asks for, and the collector that filters, sorts and limits
//   page_queue.h     takes turns between the scans of a user's connections
//   list_memory.h    the memory of a response that is being collected
//   count_cache.h    remembers how many keys a paged list has left
//   view.h           one state of the store, and the execution of queries on it
//   responses.h      turns results into etcd's messages
//   read_level.h     the level at which a call reads
//   reads.h          Range, and Txn without writes
//   range_stream.h   RangeStream
//   write_plan.h     translates a Txn with writes, and its results
//   write_errors.h   the error of a rejected write
//   writes.h         Put, DeleteRange, and Txn with writes
//   compaction.h     Compact
#pragma once

#include "src/etcd_api/rpc/method_table.h"
#include "src/etcd_api/rpc/node.h"

namespace quorate::etcd_api {

void AddKvMethods(const Node& node, MethodTable& table);

}  // namespace quorate::etcd_api
