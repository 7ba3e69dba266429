#include "src/diagnosis/node_history.h"

#include <algorithm>
#include <cmath>
#include <format>
#include <span>
#include <string_view>

namespace quorate::diagnosis {
namespace {

constexpr std::size_t kRecentSeconds = 10;
constexpr std::size_t kMaxSamples = 600;
constexpr std::size_t kBaselineSamples = 60;  // a longer history is thinned out to about as many
constexpr double kSampleIntervalMs = 1000;

std::vector<const Json*> JsonOf(std::span<const Sample> samples) {
  std::vector<const Json*> all;
  all.reserve(samples.size());
  for (const Sample& sample : samples) all.push_back(sample.json);
  return all;
}

std::size_t BaselineStride(std::size_t samples) {
  return std::max<std::size_t>(samples / kBaselineSamples, 1);
}

// Unlike Json::find(), this creates no string in any version of the library.
const Json* FindMember(const Json& json, std::string_view name) {
  const auto* object = json.get_ptr<const Json::object_t*>();
  if (object == nullptr) return nullptr;
  for (const auto& [key, value] : *object) {
    if (key == name) return &value;
  }
  return nullptr;
}

}  // namespace

const Json* FindPeer(const Json& sample, std::uint64_t peer) {
  const Json* peers = FindMember(sample, "peers");
  if (peers == nullptr) return nullptr;
  for (const Json& one : *peers) {
    const Json* id = FindMember(one, "id");
    if (id != nullptr && id->is_number_integer() && id->get<std::uint64_t>() == peer) return &one;
  }
  return nullptr;
}

std::optional<double> NumberAt(const Json& json, const char* path) {
  const Json* value = &json;
  for (std::string_view rest = path; value != nullptr && !rest.empty();) {
    const std::size_t end = std::min(rest.find('/', 1), rest.size());
    value = FindMember(*value, rest.substr(1, end - 1));
    rest.remove_prefix(end);
  }
  if (value == nullptr || !value->is_number()) return std::nullopt;
  return value->get<double>();
}

std::optional<double> Quantile(std::vector<double> values, double fraction) {
  if (values.empty()) return std::nullopt;
  const auto at = static_cast<std::ptrdiff_t>(fraction * static_cast<double>(values.size() - 1));
  std::nth_element(values.begin(), values.begin() + at, values.end());
  return values[static_cast<std::size_t>(at)];
}

std::string FormatMsOrSeconds(Microseconds time) {
  const double ms = time.count() / 1000;
  return ms < 1000 ? std::format("{:.1f} ms", ms) : std::format("{:.1f} s", ms / 1000);
}

std::string FormatDuration(Milliseconds time) {
  constexpr double kMaxSeconds = 1e9;
  const double exact = std::clamp(time.count() / 1000, 0.0, kMaxSeconds);
  const long seconds = std::lround(exact);
  if (seconds < 10) return std::format("{:.1f} s", exact);
  if (seconds < 120) return std::format("{} s", seconds);
  return std::format("{} min {} s", seconds / 60, seconds % 60);
}

NodeHistory::NodeHistory(const NodeDocument& node)
    : node_(node), is_leader_(node.report.status && node.report.status->role == "leader") {
  const Json* seconds = FindMember(node.document, "seconds");
  if (seconds == nullptr || !seconds->is_array()) return;
  // Samples are a second apart, plus their delay. Their timestamps would follow clock jumps.
  double ago = std::max(NumberAt(node.document, "/sampled_ms_ago").value_or(0), 0.0);
  for (auto one = seconds->rbegin(); one != seconds->rend() && samples_.size() < kMaxSamples;
       ++one) {
    if (!one->is_object()) continue;
    samples_.push_back({&*one, ago});
    ago += kSampleIntervalMs + std::max(NumberAt(*one, "/late_ms").value_or(0), 0.0);
  }
  std::ranges::reverse(samples_);
}

const PeerStatus* NodeHistory::PeerStatusOf(std::uint64_t peer) const {
  const NodeStatus* own = status();
  if (own == nullptr) return nullptr;
  const auto found = std::ranges::find(own->peers, peer, &PeerStatus::id);
  return found == own->peers.end() ? nullptr : &*found;
}

const Json* NodeHistory::restarts() const {
  const Json* all = FindMember(node_.document, "restarts");
  return all != nullptr && all->is_array() ? all : nullptr;
}

const Json* NodeHistory::client_certificates() const {
  return FindMember(node_.document, "client_certificates");
}

NodeHistory NodeHistory::Rewound(double ms) const {
  NodeHistory earlier = *this;
  std::vector<Sample>& kept = earlier.samples_;
  while (!kept.empty() && kept.back().ago < ms) kept.pop_back();
  for (Sample& sample : kept) sample.ago -= ms;
  if (!kept.empty() && kept.back().ago > 2 * kSampleIntervalMs) kept.clear();  // it was stalled
  const Json* role = kept.empty() ? nullptr : FindMember(*kept.back().json, "role");
  earlier.is_leader_ = role != nullptr && *role == "leader";
  return earlier;
}

std::vector<const Json*> NodeHistory::Last(std::size_t seconds) const {
  return JsonOf(std::span(samples_).last(std::min(seconds, samples_.size())));
}

std::vector<const Json*> NodeHistory::OlderThan(std::size_t seconds) const {
  return JsonOf(std::span(samples_).first(samples_.size() - std::min(seconds, samples_.size())));
}

std::optional<double> NodeHistory::RecentMedian(const char* path) const {
  std::vector<double> values;
  for (const Json* sample : Last(kRecentSeconds)) {
    if (const auto value = NumberAt(*sample, path)) values.push_back(*value);
  }
  return Quantile(std::move(values), 0.5);
}

std::optional<double> NodeHistory::Baseline(const char* path) const {
  std::vector<double> values;
  const std::size_t stride = BaselineStride(samples_.size());
  for (std::size_t i = 0; i + kBaselineGapSeconds < samples_.size(); i += stride) {
    if (const auto value = NumberAt(*samples_[i].json, path)) values.push_back(*value);
  }
  return Quantile(std::move(values), kBaselineQuantile);
}

double NodeHistory::Sum(const char* path, std::size_t seconds) const {
  double sum = 0;
  for (const Json* sample : Last(seconds)) sum += NumberAt(*sample, path).value_or(0);
  return sum;
}

double NodeHistory::Max(const char* path, std::size_t seconds) const {
  double largest = 0;
  for (const Json* sample : Last(seconds)) {
    largest = std::max(largest, NumberAt(*sample, path).value_or(0));
  }
  return largest;
}

const Json* NodeHistory::LinkTo(std::uint64_t peer) const {
  return samples_.empty() ? nullptr : FindPeer(*samples_.back().json, peer);
}

std::optional<double> NodeHistory::LinkBaseline(std::uint64_t peer, const char* field) const {
  std::vector<double> values;
  const std::size_t stride = BaselineStride(samples_.size());
  const bool has_past = samples_.size() > kBaselineGapSeconds;
  for (std::size_t i = 0; i < samples_.size(); i += stride) {
    if (has_past && !values.empty() && samples_.size() - i <= kBaselineGapSeconds) break;
    const Json* link = FindPeer(*samples_[i].json, peer);
    if (link == nullptr) continue;
    if (const auto value = NumberAt(*link, field)) values.push_back(*value);
  }
  return Quantile(std::move(values), kBaselineQuantile);
}

}  // namespace quorate::diagnosis
