#include "storage/state/env/table_ends.h"

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/version.h>

#include "storage/state/env/open_iterator.h"

namespace quorate::storage {
namespace {

rocksdb::Status SeekToBothEnds(const rocksdb::Options& options, const std::string& path) {
  rocksdb::SstFileReader reader(options);
  if (rocksdb::Status opened = reader.Open(path); !opened.ok()) return opened;
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  read.max_skippable_internal_keys = 1;  // a seek among tombstones ends as incomplete
  for (const auto seek : {&rocksdb::Iterator::SeekToFirst, &rocksdb::Iterator::SeekToLast}) {
    const auto entry = OpenIterator(reader, read);
    ((*entry).*seek)();
    if (!entry->status().ok() && !entry->status().IsIncomplete()) return entry->status();
  }
  return {};
}

}  // namespace

rocksdb::Status TableEnds::Load(const rocksdb::Options& options, const std::string& path) {
  if (ROCKSDB_MAJOR >= 9) return {};
  loading_ = true;
  rocksdb::Status status = SeekToBothEnds(options, path);
  loading_ = false;
  return status;
}

bool TableEnds::TryRead(const std::string& path, std::uint64_t offset, std::size_t size,
                        char* to) const {
  const auto found = reads_.find({path, offset, size});
  if (found == reads_.end()) return false;
  found->second.copy(to, size);
  return true;
}

void TableEnds::OnRead(const std::string& path, std::uint64_t offset, std::string_view bytes) {
  if (loading_) reads_[{path, offset, bytes.size()}] = bytes;
}

}  // namespace quorate::storage
