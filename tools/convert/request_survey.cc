#include "tools/convert/request_survey.h"

#include "client/common/etcd_limits.h"
#include "client/proto/limits.h"

namespace quorate::convert {

void RequestSurvey::Add(const EtcdChange& change) {
  if (change.deleted()) return;
  if (change.revision != current_.number) current_ = {.number = change.revision};
  ++current_.puts;
  current_.bytes += change.key.size() + change.value.size();
  if (current_.puts > longest_.puts) longest_ = current_;
  if (current_.bytes > largest_.bytes) largest_ = current_;
}

void RequestSurvey::Report(std::vector<std::string>& warnings) const {
  if (longest_.puts > kDefaultEtcdTxnOperations) {
    const std::string advice =
        longest_.puts <= wire::kMaxRangeTransactionParts
            ? "Start the nodes with --etcd-max-txn-ops, set like etcd's --max-txn-ops"
            : "Quorate accepts at most " + std::to_string(wire::kMaxRangeTransactionParts) +
                  ", with --etcd-max-txn-ops, so that client must split its transactions";
    warnings.push_back("revision " + std::to_string(longest_.number) + " is a transaction of " +
                       std::to_string(longest_.puts) + " puts. " + advice);
  }
  if (largest_.bytes > wire::kMaxRangeTransactionBytes) {
    warnings.push_back("revision " + std::to_string(largest_.number) + " wrote " +
                       std::to_string(largest_.bytes) +
                       " bytes, and Quorate rejects requests over 1.5 MiB. That client must send "
                       "smaller ones");
  }
}

}  // namespace quorate::convert
