// The limits that etcd and the etcd port share, for the server and the tools.
#pragma once

namespace quorate {

// The default of etcd's --max-txn-ops and of --etcd-max-txn-ops. It limits each list of a Txn.
inline constexpr int kDefaultEtcdTxnOperations = 128;

}  // namespace quorate
