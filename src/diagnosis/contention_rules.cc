// The rule for keys whose writers keep losing conflicts to each other.
#include <algorithm>
#include <cmath>
#include <map>
#include <string>

#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"
#include "src/format/numbers.h"

namespace quorate::diagnosis {
namespace {

constexpr std::size_t kContentionWindowSeconds = 10;
// A compare-and-set loop of up to eight writers is ordinary, however fast it runs.
constexpr double kMinCompetingWriters = 9;
// Fewer conflicts delay nobody for long, as when several processes start together.
constexpr double kMinContendedConflicts = 100;

// The seconds in which too many writers competed.
struct Contention {
  std::map<std::string, double> conflicts_by_key;
  double conflicts = 0;
  double writers = 0;  // the peak
};

// Only the leader counts conflicts, but it may have changed within the window.
Contention MeasureContention(const Histories& nodes) {
  Contention found;
  for (const NodeHistory& node : nodes) {
    for (const Json* second : node.Last(kContentionWindowSeconds)) {
      const auto busiest = second->find("conflicts");
      if (busiest == second->end()) continue;
      const double writers = busiest->value("writers", 0.0);
      if (writers < kMinCompetingWriters) continue;
      const double conflicts = busiest->value("count", 0.0);
      found.conflicts_by_key[busiest->value("key", "")] += conflicts;
      found.conflicts += conflicts;
      found.writers = std::max(found.writers, writers);
    }
  }
  return found;
}

}  // namespace

void FindContention(const Histories& nodes, Findings& findings) {
  const Contention found = MeasureContention(nodes);
  if (found.conflicts < kMinContendedConflicts) return;
  const auto busiest = std::ranges::max_element(found.conflicts_by_key, {},
                                                [](const auto& key) { return key.second; });
  const auto text = [](double number) {
    return display::Grouped(static_cast<std::uint64_t>(std::llround(number)));
  };
  findings.push_back(
      {Kind::kContention,
       "\"" + Escape(busiest->first) + "\": " + text(found.writers) +
           " or more writers compete, and lost " + text(found.conflicts) + " conflicts within " +
           std::to_string(kContentionWindowSeconds) + " seconds",
       "use an increment or an append, which never conflict, split the key, read fewer keys in "
       "each transaction, or let the writers take turns with a lock",
       {}});
}

}  // namespace quorate::diagnosis
