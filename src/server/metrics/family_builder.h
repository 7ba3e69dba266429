// Builds Prometheus metric families for the *_families.cc files, one for each subject.
//
// To add a metric, call Family(), Gauge() or Counter() with literal strings in the file of its
// subject. tools/scripts/reference/metrics.py reads those calls to generate the manual's page. A
// new Add function also needs a call in metrics_page.cc and a section in that script.
#pragma once

#include <prometheus/metric_family.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

namespace quorate::server::families {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;
using Labels = std::vector<ClientMetric::Label>;
// A deque keeps the references that Family() returns valid as it grows.
using Families = std::deque<MetricFamily>;

inline constexpr double kMicrosPerSecond = 1e6;

constexpr double AsDouble(std::uint64_t value) {
  return static_cast<double>(value);
}

// Adds a family without samples. The next three functions add one sample to it.
MetricFamily& Family(Families& all, const char* name, const char* help, MetricType type);
void AddGauge(MetricFamily& family, double value, Labels labels = {});
void AddCounter(MetricFamily& family, double value, Labels labels = {});

// `per_base` is the number of recorded units in one exported unit. It is a divisor, because
// 100 / 1e6 prints as 0.0001 and 100 * 1e-6 does not.
template <typename HistogramType>
void AddHistogram(MetricFamily& family, const HistogramType& histogram, double per_base,
                  Labels labels = {}) {
  ClientMetric metric;
  metric.label = std::move(labels);
  std::uint64_t total = 0;
  for (std::size_t i = 0; i < HistogramType::kBuckets; ++i) {
    total += histogram.counts[i];
    metric.histogram.bucket.push_back(
        {total, static_cast<double>(HistogramType::UpperBound(i)) / per_base});
  }
  metric.histogram.sample_count = total + histogram.counts.back();
  metric.histogram.sample_sum = static_cast<double>(histogram.sum) / per_base;
  family.metric.push_back(std::move(metric));
}

// Each adds a family with one sample and no labels.
void Gauge(Families& all, const char* name, const char* help, double value);
void Counter(Families& all, const char* name, const char* help, double value);

}  // namespace quorate::server::families
