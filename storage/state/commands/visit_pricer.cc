#include "storage/state/commands/visit_pricer.h"

#include <algorithm>

namespace quorate::storage {

Work VisitPricer::Begin(bool with_values) {
  meter_.set_purpose(with_values ? ReadPurpose::kVisitValues : ReadPurpose::kVisitKeys);
  budget_.set_prices_bytes(with_values);
  return meter_.work();
}

void VisitPricer::End(bool with_values, const Work& before) {
  meter_.set_purpose(ReadPurpose::kReplace);
  budget_.set_prices_bytes(true);
  const Work after = meter_.work();
  visited_.Read(after.rows_read - before.rows_read,
                with_values ? 0 : after.bytes_read - before.bytes_read);
}

Status VisitPricer::PayForReturned(const RangeSelection& selection) {
  if (!enabled_) return {};
  std::uint64_t price = 0;
  for (const RangeSelection::Item& item : selection.items) {
    returned_.Read(1, item.key.size() + item.value_bytes);
    price += PriceOfRead(Family::kRecords, item.key.size(), item.value_bytes) -
             PriceOfVisit(item.key.size(), 0);
  }
  return meter_.Spend(price);
}

// The returned records may include staged writes, which no read has counted.
void VisitPricer::Report(Applied& applied) const {
  const auto minus = [](std::uint64_t a, std::uint64_t b) { return a - std::min(a, b); };
  applied.visited_rows = minus(visited_.rows_read, returned_.rows_read);
  const std::uint64_t passed =
      std::max<std::uint64_t>(visited_.bytes_read, budget_.bytes() - budget_.priced_bytes());
  applied.unused_bytes = minus(passed, returned_.bytes_read);
}

}  // namespace quorate::storage
