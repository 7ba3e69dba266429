#include "storage/state/ranges/result_size.h"

#include <algorithm>

namespace quorate::storage {

void ResultSize::Add(const wire::Operation& operation, std::string_view value) {
  if (operation.has_get()) return Add(operation.get(), value);
  Add(operation.has_put() ? operation.put().key() : operation.delete_().key(), value);
}

// The client chooses the fingerprint, so the result may belong to a command of another shape.
void ResultSize::AddStored(const wire::Command& command, std::string_view encoded) {
  wire::WriteResult result;
  if (!result.ParseFromArray(encoded.data(), static_cast<int>(encoded.size()))) return;
  if (result.value_mod_index() != 0) {
    Add(command.has_put() ? command.put().key() : command.delete_().key(), result.value());
  }
  const wire::Transaction& transaction = command.transaction();
  const auto& branch = result.succeeded() ? transaction.then() : transaction.otherwise();
  for (int i = 0; i < std::min(branch.size(), result.results_size()); ++i) {
    if (result.results(i).mod_index() != 0) Add(branch[i], result.results(i).value());
  }
  AddItems(result.range_transaction());
}

void ResultSize::AddItems(const wire::RangeTransactionResult& transaction) {
  for (const wire::RangeOperationResult& result : transaction.results()) {
    for (const wire::ScanPage::Item& item : result.items()) Add(item.key(), item.value());
    AddItems(result.transaction());
  }
}

}  // namespace quorate::storage
