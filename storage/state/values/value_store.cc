#include "storage/state/values/value_store.h"

#include <rocksdb/compaction_filter.h>
#include <rocksdb/table.h>

#include <optional>
#include <utility>

#include "base/situation.h"

namespace quorate::storage {
namespace {

// CompactFiles() runs on its caller's thread.
thread_local const std::function<bool(std::string_view)>* current_sweep = nullptr;

class SweepFilter final : public rocksdb::CompactionFilter {
 public:
  const char* Name() const override { return "quorate.Sweep"; }
  bool Filter(int /*level*/, const rocksdb::Slice& name, const rocksdb::Slice& /*value*/,
              std::string* /*new_value*/, bool* /*changed*/) const override {
    return current_sweep != nullptr && (*current_sweep)(name.ToStringView());
  }
};

class SweepFilterFactory final : public rocksdb::CompactionFilterFactory {
 public:
  const char* Name() const override { return "quorate.Sweep"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& /*context*/) override {
    return std::make_unique<SweepFilter>();
  }
};

}  // namespace

ValueStore::Sweep::Sweep(std::function<bool(std::string_view)> selects)
    : selects_(std::move(selects)) {
  current_sweep = &selects_;
}

ValueStore::Sweep::~Sweep() {
  current_sweep = nullptr;
}

// Every lookup finds its value, so Bloom filters would only take memory. A scan jumps
// between tables, so a miss in the block cache must load only a part of an index.
rocksdb::ColumnFamilyOptions ValueStore::OptionsFrom(rocksdb::ColumnFamilyOptions of_records) {
  rocksdb::ColumnFamilyOptions options = std::move(of_records);
  auto table = *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  table.filter_policy = nullptr;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.disable_auto_compactions = true;
  options.sst_partitioner_factory = nullptr;
  options.compaction_filter_factory = std::make_shared<SweepFilterFactory>();
  return options;
}

ValueStore::ValueStore(rocksdb::DB& db, rocksdb::ColumnFamilyOptions options,
                       rocksdb::ColumnFamilyHandle* family)
    : db_(db), options_(std::move(options)), owned_(family), family_(family) {}

// RocksDB also returns a handle if it has created the family but failed to save its options.
rocksdb::Status ValueStore::CreateFamily() {
  if (owned_ != nullptr) return {};
  rocksdb::ColumnFamilyHandle* created = nullptr;
  const rocksdb::Status status = db_.CreateColumnFamily(options_, kFamilyName, &created);
  owned_.reset(created);
  family_.store(created, std::memory_order_release);
  return created != nullptr ? rocksdb::Status() : status;
}

rocksdb::Status ValueStore::Resolve(Family holder, std::string_view name,
                                    const ValueReference& reference,
                                    const rocksdb::ReadOptions& read, std::string& record) const {
  const std::optional<std::string> key = KeyOfHolder(holder, name);
  record.clear();
  record.reserve(reference.prefix.size() + reference.value_bytes);
  // RocksDB copies the value into `record`, unless it is in the block cache.
  rocksdb::PinnableSlice value(&record);
  rocksdb::Status status = rocksdb::Status::NotFound();
  if (key && family() != nullptr) {
    QUORATE_SITUATION("separate-value-read");
    status = db_.Get(read, family(), ValueName{reference.mod_index, *key}.Encode(), &value);
  }
  // A read from the cache alone may succeed with an empty value (RocksDB #12443, fixed in 9.1).
  if (status.IsNotFound() || (status.ok() && value.size() != reference.value_bytes)) {
    if (read.read_tier == rocksdb::kReadAllTier) {
      NoteMissing(ValueName{reference.mod_index, key.value_or("")}.Encode());
    }
    return rocksdb::Status::Corruption("a value that was written at index " +
                                       std::to_string(reference.mod_index) + " is missing");
  }
  if (value.IsPinned()) record.assign(value.ToStringView());
  record.insert(0, reference.prefix);
  return status;
}

void ValueStore::NoteMissing(std::string name) const {
  // Reads rarely race with a sweep, so they do not displace a real loss from this many names.
  constexpr std::size_t kMaxNames = 64;
  const MutexLock lock(missing_mutex_);
  if (missing_.size() == kMaxNames) missing_.pop_front();
  missing_.push_back(std::move(name));
}

std::deque<std::string> ValueStore::missing() const {
  const MutexLock lock(missing_mutex_);
  return missing_;
}

std::size_t ValueStore::Touch(std::string_view name) const {
  rocksdb::ReadOptions uncached;
  uncached.fill_cache = false;
  rocksdb::PinnableSlice value;
  return family() != nullptr && db_.Get(uncached, family(), name, &value).ok() ? value.size() : 0;
}

}  // namespace quorate::storage
