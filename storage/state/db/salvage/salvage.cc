#include "storage/state/db/salvage/salvage.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <utility>

#include "storage/state/db/database_view.h"
#include "storage/state/db/salvage/key_survey.h"
#include "storage/state/db/salvage/table_keys.h"
#include "storage/state/skip_limit.h"

namespace quorate::storage {
namespace {

// These two bound the work for a page in a range of deleted keys.
constexpr std::size_t kMaxSalvageSkips = 16'384;
constexpr std::size_t kMaxSurveyedTables = 16;

// Returns false if the page is full.
bool AddSalvaged(std::string_view key, Record record, SalvagedPage& page) {
  const std::size_t bytes = page.bytes + key.size() + record.value.size();
  if (page.items.size() == SalvagedPage::kMaxKeys ||
      (!page.items.empty() && bytes > SalvagedPage::kMaxBytes)) {
    return false;
  }
  page.bytes = bytes;
  page.items.push_back({std::string(key), std::move(record)});
  return true;
}

Result<SalvagedPage> ScanIntactPage(const DatabaseView& view, std::string_view first,
                                    std::string_view last) {
  const SkipLimit limit(kMaxSalvageSkips);
  const std::optional<std::string>& stop = limit.stop(Family::kRecords);
  SalvagedPage page;
  const auto add = [&](std::string_view key, const RecordHead& head, std::string_view value) {
    if (stop && key >= *stop) return false;
    if (!AddSalvaged(key, {head, std::string(value)}, page)) page.next = key;
    return !page.next;
  };
  QUORATE_RETURN_IF_ERROR(view.ForEachUncached(first, last, add));
  if (!page.next) page.next = stop;
  return page;
}

// In the order of their first keys.
std::vector<rocksdb::LiveFileMetaData> ListRecordTables(const Engine& engine) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  engine.db->GetLiveFilesMetaData(&tables);
  std::erase_if(tables, [&](const rocksdb::LiveFileMetaData& table) {
    return table.column_family_name != engine.data->GetName();
  });
  std::ranges::sort(tables, {}, &rocksdb::LiveFileMetaData::smallestkey);
  return tables;
}

bool IsLiveRecordTable(const Engine& engine, const std::string& name) {
  return std::ranges::count(ListRecordTables(engine), name, &rocksdb::LiveFileMetaData::name) > 0;
}

void SurveyRecordTables(const DatabaseView& view, KeySurvey& survey) {
  std::size_t later_tables = 0;
  for (const rocksdb::LiveFileMetaData& table : ListRecordTables(view.engine())) {
    if (table.largestkey < survey.first()) continue;
    if (table.smallestkey > survey.first() && ++later_tables > kMaxSurveyedTables) {
      survey.EndAt(table.smallestkey);
    }
    if (!survey.Reaches(table.smallestkey)) return;
    const bool intact = SurveyTableKeys(view.engine(), table, view.snapshot(), survey);
    // If a compaction has just deleted the table, the next page starts again with its successors.
    if (!intact && !IsLiveRecordTable(view.engine(), table.name)) survey.EndAt(survey.first());
  }
}

void SurveyMemtables(const MemtableLayers::Stack& stack, KeySurvey& survey) {
  for (const auto& layer : stack.layers) {
    MemtableCursor cursor((*layer)[Family::kRecords], *stack.mutex, stack.at.index, survey.first());
    for (; cursor.Valid() && survey.Reaches(cursor.key()); cursor.Next()) survey.Add(cursor.key());
  }
}

Result<SalvagedPage> LookUpSurveyed(const StateView& view, KeySurvey& survey) {
  SalvagedPage page;
  for (const std::string& key : survey.keys()) {
    if (!survey.Reaches(key)) break;
    Result<std::optional<Record>> found = view.Get(key);
    if (!found) {
      if (found.error().code == ErrorCode::kExpired) return Forward(found);
      survey.Lose({key, key + '\0'});
    } else if (std::optional<Record>& record = *found) {
      if (!AddSalvaged(key, *std::move(record), page)) survey.EndAt(key);
    }
  }
  page.lost = survey.lost();
  page.next = survey.next();
  return page;
}

}  // namespace

Result<SalvagedPage> SalvagePage(const StateView& view, std::string_view first,
                                 std::string_view last) {
  const auto& database = dynamic_cast<const DatabaseView&>(view);
  Result<SalvagedPage> scanned = ScanIntactPage(database, first, last);
  if (scanned) return scanned;
  database.corruption().Note(scanned.error());
  const std::optional<MemtableLayers::Stack> stack = database.stack();
  if (!stack) return Fail(ErrorCode::kExpired, "the view has expired, because writes continued");
  KeySurvey survey({std::string(first), std::string(last)});
  SurveyMemtables(*stack, survey);
  SurveyRecordTables(database, survey);
  return LookUpSurveyed(view, survey);
}

}  // namespace quorate::storage
