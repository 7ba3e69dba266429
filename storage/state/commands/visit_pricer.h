// Prices the visits of a command, which are the reads that only compare, count or select keys. They
// lead to no write, so a key costs as much as a row, and a value that is not used costs nothing.
// A put that needs only the old head also visits, because the scheduler charges for its write.
//
// The command alone decides which values are used. A replica may have a value anyway, because it
// stores the value with its key, and that must not change a price.
#pragma once

#include <cstdint>

#include "storage/state/allowance/allowance.h"
#include "storage/state/commands/features.h"
#include "storage/state/ranges/range_selector.h"
#include "storage/state/ranges/visit_budget.h"

namespace quorate::storage {

// Serves one command, and changes nothing below feature::kVisitPrices. It also counts the
// visits of a command without an allowance, from which the scheduler predicts the next ones.
class VisitPricer {
 public:
  VisitPricer(Features features, MeteredKeys& meter, VisitBudget& budget)
      : enabled_(features.Has(feature::kVisitPrices)), meter_(meter), budget_(budget) {}

  // Returns the result of `step`, which must neither write nor keep a record for the history.
  template <typename Step>
  auto Visit(bool with_values, const Step& step) {
    if (!enabled_) return step();
    const Work before = Begin(with_values);
    auto result = step();
    End(with_values, before);
    return result;
  }
  // Pays the rest of the full price for the visited records that the command returns. Call it
  // before their values are read, because the allowance also bounds the result.
  Status PayForReturned(const RangeSelection& selection);

  // Completes `applied`, whose `work` must be set.
  void Report(Applied& applied) const;

 private:
  Work Begin(bool with_values);
  void End(bool with_values, const Work& before);

  const bool enabled_;
  MeteredKeys& meter_;
  VisitBudget& budget_;
  Work visited_;   // has only the bytes of visits without values
  Work returned_;  // of those
};

}  // namespace quorate::storage
