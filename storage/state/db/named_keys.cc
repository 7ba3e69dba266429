#include "storage/state/db/named_keys.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/state/commands/read_keys.h"
#include "storage/state/env/overlapped_reads.h"
#include "storage/state/history/read_history.h"
#include "storage/state/ranges/command_parts.h"

namespace quorate::storage {
namespace {

// One in this many keys of a command is read twice, to learn whether the others need the disk.
constexpr std::size_t kKeysPerSample = 9;
// No allowance pays for the sample, so it ends after about a millisecond.
constexpr std::size_t kMaxNamedSampleBytes = 256 << 10;

struct NamedKey {
  std::string_view key;
  raft::Index as_of = 0;
};

// A range is represented by its start, even if that is no key.
std::vector<NamedKey> ListNamedKeys(const HistoryStatus& history, const wire::Command& command) {
  std::vector<NamedKey> named;
  ForEachPart(command, [&](const Part& part) {
    const raft::Index as_of = part.as_of.value_or(0);
    if (part.blind && !history.Covers(part.key)) return;
    named.push_back({part.key, as_of >= history.floor ? as_of : 0});
  });
  return named;
}

std::size_t TouchNamedKey(const ReadableState& state, const NamedKey& named, bool with_value) {
  const auto record = state.GetShared(named.key, with_value).value_or(std::nullopt);
  std::size_t bytes = record ? record->stored.size() : 0;
  if (named.as_of == 0 || (record && record->head.mod_index <= named.as_of)) return bytes;
  static_cast<void>(VisitReplaced(state, named.key, named.as_of, with_value,
                                  [&](const PastKey& past) { bytes += past.value.size(); }));
  return bytes;
}

void LoadUnlessCached(const ReadableState& state, const std::vector<NamedKey>& named,
                      bool with_values) {
  const auto read = [&](std::size_t number) {
    return TouchNamedKey(state, named[number], with_values);
  };
  const std::uint64_t waits = DiskWaitsOfThread();
  std::size_t bytes = 0;
  for (std::size_t i = 1; i < named.size() && bytes < kMaxNamedSampleBytes; i += kKeysPerSample) {
    bytes += read(i);
    if (DiskWaitsOfThread() != waits) return OverlapReads(named.size(), read);
  }
}

}  // namespace

void LoadNamedKeys(const StateReader& reader, const HistoryStatus& history,
                   const wire::Command& command) {
  std::vector<NamedKey> named = ListNamedKeys(history, command);
  if (named.size() < kKeysPerSample) return;
  std::erase_if(named,
                [&](const NamedKey& one) { return one.as_of == 0 && reader.IsInMemory(one.key); });
  if (named.empty()) return;
  const bool with_values = UsesValuesOnSuccess(command);
  LoadUnlessCached(reader, named, with_values);
  if (!with_values && MayFailAndUseValues(command, reader)) {
    LoadUnlessCached(reader, named, /*with_values=*/true);
  }
}

}  // namespace quorate::storage
