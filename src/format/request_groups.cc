#include "src/format/request_groups.h"

#include <algorithm>
#include <map>

namespace quorate {
namespace {

std::int64_t RecordTime(const Json& record) {
  return record.value("at_ms", std::int64_t{0});
}

void AddToGroup(RequestGroup& group, Json record) {
  const std::uint64_t attempts = record.value("attempts", std::uint64_t{1});
  const std::string cause =
      record.contains("error") ? record["error"].value("code", "") : record.value("because", "");
  auto known =
      std::ranges::find_if(group.causes, [&](const auto& entry) { return entry.first == cause; });
  if (known == group.causes.end()) known = group.causes.emplace(known, cause, 0);
  known->second += attempts;
  group.attempts += attempts;
  group.nodes.insert(record.value("node", std::uint64_t{0}));
  group.records.push_back(std::move(record));
}

}  // namespace

const Json& RequestGroup::slowest() const {
  return *std::ranges::max_element(records, {},
                                   [](const Json& record) { return record.value("took_us", 0.0); });
}

std::vector<RequestGroup> GroupByRequestId(std::vector<Json> records) {
  std::ranges::stable_sort(records, {}, RecordTime);
  std::vector<RequestGroup> groups;
  std::map<std::string, std::size_t> positions;
  for (Json& record : records) {
    const std::string id = record.value("request_id", "");
    const std::size_t position =
        id.empty() ? groups.size() : positions.try_emplace(id, groups.size()).first->second;
    if (position == groups.size()) groups.emplace_back();
    AddToGroup(groups[position], std::move(record));
  }
  std::ranges::stable_sort(
      groups, {}, [](const RequestGroup& group) { return RecordTime(group.records.back()); });
  return groups;
}

}  // namespace quorate
