#include "jepsen/check/history/empty_values.h"

namespace quorate::check {

EmptyValueUse FindEmptyValueUse(const History& history) {
  EmptyValueUse use;
  if (history.model != Model::kKv && history.model != Model::kAppend) return use;
  const ValueTable& values = history.values;
  const auto is_empty = [&](Value value) {
    return values.kind(value) == ValueTable::Kind::kText && values.text(value).empty();
  };
  const auto observe = [&](Value value) {
    use.observes_empty = use.observes_empty || is_empty(value);
    use.observes_nil = use.observes_nil || value == kNil;
  };
  for (const Operation& op : history.operations) {
    if (op.has_result && (op.is_read() || op.function == Function::kAppend)) observe(op.result);
    if (op.function == Function::kCas) observe(values.item(op.value, 0));
    use.writes_empty = use.writes_empty || (!op.is_read() && is_empty(Made(values, op)));
  }
  return use;
}

}  // namespace quorate::check
