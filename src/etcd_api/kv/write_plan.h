// Translates a Txn with writes into a range transaction, and its results back.
//
// The size of a native result is limited. An operation can therefore be *deferred*: the transaction
// only counts its records, and the port reads them from the history afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "quorate/range_transaction.h"
#include "src/etcd_api/kv/query.h"
#include "src/etcd_api/kv/view.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/key_space.h"

namespace quorate::etcd_api::kv {

enum class Defer : std::uint8_t {
  kNothing,
  // Reads of single keys in a branch without writes. This is the usual way to fetch a value after a
  // failed comparison, and large write replies delay the other callers of their connection.
  kGetsWithoutWrites,
  kEverything,
};

// What is deferred within one branch of the outermost transaction.
enum class Deferral : std::uint8_t { kNothing, kGets, kEverything };

// The request must be valid.
RangeTransaction ToNative(const pb::TxnRequest& request, const KeySpace& keys, Defer defer);
// Whether the reply to that transaction may have values.
bool MayReturnValues(const pb::TxnRequest& request, Defer defer);

// The response to a transaction that ToNative() has built.
class TxnOutcome {
 public:
  struct Deferred {
    Query query;
    std::size_t earlier_writes = 0;
    pb::ResponseOp* response = nullptr;  // lacks its records
  };

  TxnOutcome(const pb::TxnRequest& request, const KeySpace& keys, Defer defer,
             RangeTransactionReply reply);
  TxnOutcome(TxnOutcome&&) = delete;

  std::uint64_t revision() const { return revision_; }
  bool changed_keys() const { return !writes_.empty(); }
  pb::TxnResponse& response() { return response_; }
  const std::vector<Deferred>& deferred() const { return deferred_; }
  // Where the history has the records that the operation saw.
  std::vector<Part> PartsOf(const Deferred& operation) const;

 private:
  void AddBranch(const pb::TxnRequest& request, bool succeeded, std::vector<RangeResult>& results,
                 Deferral deferral, pb::TxnResponse& response);
  void AddRead(const pb::RangeRequest& request, RangeResult& result, Deferral deferral,
               pb::ResponseOp& response);
  void AddWrite(KeyOrRange keys, bool changed, bool deferred, RangeResult& result,
                pb::ResponseOp& response);

  const KeySpace& keys_;
  const std::uint64_t revision_;
  pb::TxnResponse response_;
  std::vector<KeyOrRange> writes_;  // those that changed keys, in the order of their execution
  std::vector<Deferred> deferred_;
  std::vector<pb::ResponseOp*> before_writes_;
};

}  // namespace quorate::etcd_api::kv
