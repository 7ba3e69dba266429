#include "src/server/metrics/memory_families.h"

namespace quorate::server::families {

void AddMemory(Families& all, const Metrics& metrics) {
  Gauge(all, "quorate_memory_budget_bytes", "The memory budget in bytes (--memory)",
        AsDouble(metrics.memory_budget));
  MetricFamily& used =
      Family(all, "quorate_memory_bytes", "Memory in use in bytes, by purpose", MetricType::Gauge);
  for (const auto& [purpose, bytes] : metrics.memory_use) {
    AddGauge(used, AsDouble(bytes), {{"purpose", purpose}});
  }
}

}  // namespace quorate::server::families
