#include "tests/controls/expired_view.h"

#include <memory>
#include <utility>

#include "storage/state/db/merged_cursor.h"
#include "storage/state/db/state_reader.h"

namespace quorate::storage {
namespace {

bool view_may_expire = false;

}  // namespace

void InjectExpiredView() {
  view_may_expire = true;
}

// The linker prefers this definition to the library's, which is not compiled with injected bugs.
// If a flush expires the view between its creation and its use, the command misses the keys that
// are only in memory, and this replica diverges.
Result<std::unique_ptr<Cursor>> StateReader::NewCursor(Family family, std::string_view first,
                                                       std::string_view last) const {
  MemtableLayers::Stack stack = layers_->Current();
  stack.at.index = Memtable::kNewest;
  if (view_may_expire && !MemtableLayers::View(layers_, [] {}).stack())
    stack.layers = {std::make_shared<Layer>(1)};
  return std::make_unique<MergedCursor>(std::move(stack), engine_, family, rocksdb::ReadOptions(),
                                        first, last);
}

}  // namespace quorate::storage
