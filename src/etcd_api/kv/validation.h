// The rules that a KV request must follow, whatever the state is. The leader checks the size of a
// write.
#pragma once

#include "client/common/validation.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/key_space.h"
#include "src/etcd_api/rpc/status.h"

namespace quorate::etcd_api::kv {

using Operations = google::protobuf::RepeatedPtrField<pb::RequestOp>;

Validation<Status> Validate(const pb::RangeRequest& request);
Validation<Status> Validate(const pb::PutRequest& request);
Validation<Status> Validate(const pb::DeleteRangeRequest& request);
// `max_operations` applies to each list of comparisons or operations.
Validation<Status> Validate(const pb::TxnRequest& request, int max_operations);
// No path through the branches may put a key twice, or both put and delete it. Native transactions
// may, but TxnOutcome relies on this rule. `request` has passed Validate().
Validation<Status> ValidateNoDuplicateKey(const pb::TxnRequest& request, const KeySpace& keys);

// True if there is a put or a delete at any depth.
bool HasWrites(const Operations& operations);

}  // namespace quorate::etcd_api::kv
