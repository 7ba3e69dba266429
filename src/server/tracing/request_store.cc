#include "src/server/tracing/request_store.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <nlohmann/json.hpp>
#include <ranges>
#include <string_view>
#include <utility>

#include "base/assert.h"

namespace quorate::server {
namespace {

bool HasId(std::string_view request_id, const wire::TraceContext& trace, std::string_view id) {
  constexpr std::size_t kTraceIdDigits = 32;
  return request_id == id || (trace && id.size() == kTraceIdDigits && FormatTraceId(trace) == id);
}

bool IsSelected(const RequestRecord& record, const RequestFilter& filter,
                const TraceViewer& viewer) {
  if (viewer && (record.user.empty() || record.user != *viewer)) return false;
  if (!filter.id.empty()) return HasId(record.request_id, record.trace, filter.id);
  return (filter.user.empty() || record.user == filter.user) &&
         record.took >= filter.min_duration && record.key.text().starts_with(filter.key_prefix);
}

bool IsRetryOf(const RequestRecord& later, const RequestRecord& earlier) {
  return later.error.code() != wire::OK && later.error.code() == earlier.error.code() &&
         !later.request_id.empty() && later.request_id == earlier.request_id &&
         later.operation == earlier.operation && later.key.text() == earlier.key.text() &&
         later.user == earlier.user;
}

// The attempts of one request that failed with the same error.
struct FailedAttempts {
  const RequestRecord* last = nullptr;
  const RequestRecord* first = last;
  const RequestRecord* slowest = last;
  std::size_t count = 1;
};

// The shared record has the times of the slowest attempt, which is often not the last one.
nlohmann::ordered_json AttemptsJson(const FailedAttempts& attempts, const TraceViewer& viewer) {
  RequestRecord shared = *attempts.last;
  shared.took = attempts.slowest->took;
  shared.stages = attempts.slowest->stages;
  shared.behind = attempts.slowest->behind;
  nlohmann::ordered_json json = ToJson(shared, viewer);
  if (attempts.count == 1) return json;
  json["attempts"] = attempts.count;
  json["first_at_ms"] =
      std::chrono::floor<std::chrono::milliseconds>(attempts.first->at.time_since_epoch()).count();
  return json;
}

// Retries share a record, so that they do not crowd out other requests.
nlohmann::ordered_json ListWithoutRetries(const std::vector<const RequestRecord*>& newest_first,
                                          const TraceViewer& viewer) {
  std::vector<FailedAttempts> listed;
  for (const RequestRecord* record : newest_first) {
    const auto later = std::ranges::find_if(
        listed, [&](const FailedAttempts& one) { return IsRetryOf(*one.last, *record); });
    if (later != listed.end()) {
      ++later->count;
      later->first = record;
      if (record->took > later->slowest->took) later->slowest = record;
    } else if (listed.size() < RequestStore::kMaxListed) {
      listed.push_back({.last = record});
    }
  }
  auto list = nlohmann::ordered_json::array();
  for (const FailedAttempts& attempts : listed) list.push_back(AttemptsJson(attempts, viewer));
  return list;
}

}  // namespace

// An owner that has its equal share makes room itself, which saves the search for the largest one.
RequestStore::Owners::iterator RequestStore::OwnerToEvict(const std::string& adding) {
  const auto own = owners_.find(adding);
  const std::size_t share = std::max<std::size_t>(kMaxNotable / owners_.size(), 1);
  if (own != owners_.end() && own->second.size() > share) return own;
  return std::ranges::max_element(owners_, {}, [](const Owners::value_type& owner) {
    return std::pair(owner.second.size(), ~owner.second.front().number);  // then the oldest
  });
}

void RequestStore::AddNotable(const std::string& owner, RequestRecord record) {
  owners_[owner].push_back({++last_number_, std::move(record)});
  if (++notable_count_ <= kMaxNotable) return;
  const auto evicted = OwnerToEvict(owner);
  evicted->second.pop_front();
  --notable_count_;
  if (evicted->second.empty()) owners_.erase(evicted);
  QUORATE_ASSERT(owners_.size() <= notable_count_, "each owner has a record");
}

bool RequestStore::IsQuiet(const std::string& owner,
                           std::chrono::system_clock::time_point at) const {
  const auto own = owners_.find(owner);
  return own == owners_.end() || at - own->second.back().record.at >= std::chrono::seconds(1);
}

std::vector<const RequestRecord*> RequestStore::FindNotable(const RequestFilter& filter,
                                                            const TraceViewer& viewer) const {
  std::vector<const Notable*> found;
  for (const Notable& notable : owners_ | std::views::values | std::views::join) {
    if (IsSelected(notable.record, filter, viewer)) found.push_back(&notable);
  }
  std::ranges::sort(found, std::greater(), &Notable::number);
  return found | std::views::transform([](const Notable* one) { return &one->record; }) |
         std::ranges::to<std::vector>();
}

nlohmann::ordered_json RequestStore::Find(const RequestFilter& filter,
                                          const TraceViewer& viewer) const {
  const std::vector<const RequestRecord*> notable = FindNotable(filter, viewer);
  if (filter.id.empty()) return ListWithoutRetries(notable, viewer);
  auto list = nlohmann::ordered_json::array();
  const auto add = [&](const RequestRecord& record) {
    if (list.size() < kMaxListed && IsSelected(record, filter, viewer)) {
      list.push_back(ToJson(record, viewer));
    }
  };
  for (const RequestRecord* record : notable) add(*record);
  for (const GatewayCall& call : calls_) {
    if (HasId(call.report.request_id.view(), call.trace, filter.id)) add(RecordOf(call));
  }
  std::for_each(first_.rbegin(), first_.rend(), add);
  std::for_each(samples_.rbegin(), samples_.rend(), add);
  return list;
}

}  // namespace quorate::server
