// The watch options and fields of 0.3.0, 0.5.0, 0.7.0 and 0.19.0. This file only has to compile.
#include <chrono>
#include <string>
#include <type_traits>
#include <vector>

#include "quorate/watch.h"

namespace {

static_assert(std::is_same_v<decltype(quorate::ChangePage::trouble), std::string>);

[[maybe_unused]] void SetWatchBounds(quorate::WatchOptions& watch, quorate::MirrorOptions& mirror) {
  watch.MaxAge(quorate::kDefaultWatchMaxAge).OnTrouble([](const std::string& /*trouble*/) {});
  mirror.MaxAge(std::chrono::seconds(1));
  mirror.max_age = watch.max_age;
  watch.on_trouble("");
}

[[maybe_unused]] bool UseRecords(quorate::WatchOptions& watch, const quorate::KeyChange& change) {
  const quorate::RecordMeta record = change.record.value_or(quorate::RecordMeta{});
  watch.AnswerAt(record.revision).answer_at = record.create_revision;
  return change.previous_record == record && record.version != record.lease;
}

[[maybe_unused]] void SetGatewayOptions(quorate::WatchOptions& watch, quorate::ReadOptions& read,
                                        quorate::ScanOptions& scan) {
  watch.caller = read.caller = scan.caller = 1;
  watch.on_part = [](const std::vector<quorate::KeyChange>& /*part*/) {};
  watch.offset = quorate::ChangePage().offset.value_or(quorate::EntryOffset{0, 0});  // 0.11.0
}

[[maybe_unused]] bool WaitForToken(const quorate::Mirror& mirror, const quorate::Token& token) {
  try {
    return mirror.WaitFor(token, std::chrono::seconds(1)).value() == token;
  } catch (const std::bad_expected_access<quorate::Error>& thrown) {
    return thrown.error().detail == thrown.what();
  }
}

}  // namespace
