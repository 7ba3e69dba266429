#include "storage/state/values/deferred_loader.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "base/progress.h"
#include "storage/state/env/cached_reads.h"
#include "storage/state/env/overlapped_reads.h"

namespace quorate::storage {
namespace {

// Returns the bytes that it has read.
std::size_t TryLoadDeferred(const ValueStore& store, DeferredValue& value,
                            CorruptionRecord& corruption) {
  if (value.text()) return 0;
  const ValueName name = value.name();
  const ValueReference without_head{name.mod_index, {}, value.size()};
  std::string text;
  const rocksdb::Status read =
      store.Resolve(Family::kRecords, name.key, without_head, CachedReadOptions(), text);
  if (read.ok()) value.Set(std::move(text));
  // A failure is harmless if a sweep has loaded and dropped the value in the meantime.
  if (!value.text()) corruption.Note(read);
  return value.text().value_or("").size();
}

}  // namespace

void LoadDeferredValues(const ValueStore& store, const DeferredValue::List& values,
                        CorruptionRecord& corruption) {
  ReadWindow window;
  for (std::size_t next = 0; next < values.size(); ++next) {
    const auto load = [&](std::size_t ahead) {
      return TryLoadDeferred(store, *values[next + ahead], corruption);
    };
    const auto look_ahead = [&](std::size_t max_reads) {
      const std::size_t reads = std::min(max_reads, values.size() - next);
      OverlapReads(reads, load);
      return reads;
    };
    window.Read(look_ahead, [&] { return load(0); });
    NoteProgress();
  }
}

}  // namespace quorate::storage
