#include "client/tool_calls.h"

#include "client/operations/range_transaction.h"
#include "client/recipes/blocking.h"

namespace quorate::internal {

Result<RangeTransactionReply> ToolCalls::Execute(Client& client,
                                                 const ParsedTransaction& transaction,
                                                 const WriteOptions& o) {
  return Wait<RangeTransactionReply>(*client.loop_, client.core_, MakeExecute(transaction, o));
}

CallPtr ToolCalls::MakeExecute(const ParsedTransaction& transaction, const WriteOptions& o) {
  return NewTransaction(transaction.is_explicit_range ? kExecuteRange : kExecute, transaction, o);
}

CallPtr ToolCalls::MakeBlindPuts(const std::vector<Change>& puts, const WriteOptions& o) {
  return NewBlindPuts(puts, o);
}

}  // namespace quorate::internal
