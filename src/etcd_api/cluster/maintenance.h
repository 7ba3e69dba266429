// The methods of the Maintenance service. They describe or address the node that is asked.
#pragma once

#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api {

void ServeStatus(const ExchangePtr& exchange, const pb::StatusRequest& request);
// Lists NOSPACE for each member that is out of space. The alarm follows the member's state, so it
// cannot be raised or cleared.
void ServeAlarm(const ExchangePtr& exchange, const pb::AlarmRequest& request);
// As in etcd, only the leader accepts it.
void ServeMoveLeader(const ExchangePtr& exchange, const pb::MoveLeaderRequest& request);
// Starts defragmenting this node's database, and waits only while the node is out of space.
void ServeDefragment(const ExchangePtr& exchange, const pb::DefragmentRequest& request);

}  // namespace quorate::etcd_api
