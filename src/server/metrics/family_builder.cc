#include "src/server/metrics/family_builder.h"

namespace quorate::server::families {

MetricFamily& Family(Families& all, const char* name, const char* help, MetricType type) {
  all.push_back({name, help, type, {}});
  return all.back();
}

void AddGauge(MetricFamily& family, double value, Labels labels) {
  ClientMetric metric;
  metric.label = std::move(labels);
  metric.gauge.value = value;
  family.metric.push_back(std::move(metric));
}

void AddCounter(MetricFamily& family, double value, Labels labels) {
  ClientMetric metric;
  metric.label = std::move(labels);
  metric.counter.value = value;
  family.metric.push_back(std::move(metric));
}

void Gauge(Families& all, const char* name, const char* help, double value) {
  AddGauge(Family(all, name, help, MetricType::Gauge), value);
}

void Counter(Families& all, const char* name, const char* help, double value) {
  AddCounter(Family(all, name, help, MetricType::Counter), value);
}

}  // namespace quorate::server::families
